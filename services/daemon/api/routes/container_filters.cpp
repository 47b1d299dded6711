#include "services/daemon/api/routes/container_filters.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/containers.h"
#include "services/shared/json/json.h"

namespace es::daemon::api {

namespace {

Error invalid_filter_value(std::string_view key, const std::string& value, std::string_view rule) {
  return invalid("invalid filter '" + std::string(key) + "=" + shortened(value) + "': must be " +
                 std::string(rule));
}

// `choices`: "a, b, c".
Status check_filter_choices(const Filters& filters, std::string_view key,
                            std::string_view choices) {
  for (const std::string& value : filters.values(key)) {
    if (std::ranges::count(split_nonempty(choices, ','), value, trimmed) == 0)
      return invalid_filter_value(key, value, "one of " + std::string(choices));
  }
  return {};
}

Result<std::vector<Task>> filter_containers(const Call& call, const Filters& filters,
                                            std::string_view key) {
  std::vector<Task> tasks;
  for (const std::string& name : filters.values(key)) {
    ES_TRY(Task task, find_container(call, name));
    if (std::ranges::count(tasks, task.id, &Task::id) == 0) tasks.push_back(std::move(task));
  }
  return tasks;
}

}  // namespace

bool is_newer_container(const Task& a, const Task& b) {
  return a.meta.created_at != b.meta.created_at ? a.meta.created_at > b.meta.created_at
                                                : a.id < b.id;
}

Result<ContainerFilters> ContainerFilters::parse(const Call& call) {
  ContainerFilters parsed;
  ES_TRY(parsed.filters_,
         Filters::parse(call.query("filters"),
                        {"ancestor", "before", "exited", "expose", "health", "id", "is-task",
                         "isolation", "label", "name", "network", "publish", "since", "status",
                         "volume"}));  // on Linux, Docker's "isolation" excludes nothing
  const Filters& filters = parsed.filters_;
  ES_CHECK(filters.check_patterns("name"));
  ES_CHECK(check_filter_choices(filters, "health", "starting, healthy, unhealthy, none"));
  ES_CHECK(check_filter_choices(filters, "status",
                                "created, restarting, running, removing, paused, exited, dead"));
  for (const std::string& value : filters.values("exited")) {
    if (!whole_number<uint32_t>(value))
      return invalid_filter_value("exited", value, "an exit code");
  }
  ES_TRY(const std::optional<bool> is_task, filters.flag("is-task"));
  parsed.excludes_tasks_ = is_task == false;
  ES_CHECK(parsed.add_port_ranges("publish", "PublicPort"));
  ES_CHECK(parsed.add_port_ranges("expose", "PrivatePort"));
  ES_TRY(parsed.before_, filter_containers(call, filters, "before"));
  ES_TRY(parsed.since_, filter_containers(call, filters, "since"));
  return parsed;
}

Status ContainerFilters::add_port_ranges(const char* key, const char* member) {
  for (const std::string& value : filters_.values(key)) {
    const auto [numbers, protocol] = cut_at(value, '/');
    const auto [from, to] = cut_at(numbers, '-');
    const auto first = whole_number<uint32_t>(from);
    const auto last = from == numbers ? first : whole_number<uint32_t>(to);
    if (!first || !last || *first > *last || *last > UINT16_MAX)
      return invalid_filter_value(key, value, "PORT[-PORT][/PROTOCOL]");
    ports_.push_back({*first, *last, std::string(protocol.empty() ? "tcp" : protocol), member});
  }
  return {};
}

bool ContainerFilters::matches_ports(const Json& ports) const {
  for (const PortRange& range : ports_) {
    for (const Json& port : ports) {
      if (!port.contains(range.member) || port["Type"] != range.protocol) continue;
      const auto number = port[range.member].get<uint32_t>();
      if (number >= range.first && number <= range.last) return true;
    }
  }
  return ports_.empty();
}

// Checks "ancestor", "volume" and "network".
bool ContainerFilters::matches_usage(const Backends& backends, const Json& summary) const {
  const auto is_image = [&](const std::string& name) {
    const auto image = backends.storage.images().find(name);
    return image && summary["ImageID"] == image->id;
  };
  const auto is = [&](const char* key, const Json& text) {
    return filters_.matches_exactly(key, text.get_ref<const std::string&>());
  };
  bool has_volume = !filters_.has("volume");
  for (const Json& mount : summary["Mounts"]) {
    has_volume = has_volume || is("volume", mount["Destination"]) ||
                 is("volume", mount[mount.contains("Name") ? "Name" : "Source"]);
  }
  bool has_network = !filters_.has("network");
  for (const auto& network : summary["NetworkSettings"]["Networks"].items()) {
    has_network = has_network || filters_.matches_exactly("network", network.key()) ||
                  filters_.matches_prefix("network", network.value().value("NetworkID", ""));
  }
  return has_volume && has_network &&
         (!filters_.has("ancestor") || std::ranges::any_of(filters_.values("ancestor"), is_image));
}

bool ContainerFilters::matches(const Backends& backends, const Task& task, bool is_holder,
                               const Json& summary) const {
  const Health* health = backends.tasks.health_of(task.id);
  const std::string& state = summary["State"].get_ref<const std::string&>();
  const auto has_name = [&](const std::string& name) {
    return filters_.matches_pattern("name", name) || filters_.matches_pattern("name", "/" + name);
  };
  // A task that was rejected has the exit code 0, too.
  const bool has_exited = state == "exited" && !task.status.container.container_id.empty();
  const std::string code = has_exited ? std::to_string(task.status.container.exit_code) : "";
  return !excludes_tasks_ && filters_.matches_prefix("id", task.id.to_string()) &&
         (has_name(container_name(task, is_holder)) || has_name(full_task_name(task))) &&
         filters_.matches_exactly("status", state) && filters_.matches_exactly("exited", code) &&
         filters_.matches_exactly("health",
                                  health != nullptr ? to_string(health->state) : "none") &&
         filters_.matches_labels("label", container_labels(task, is_holder)) &&
         std::ranges::all_of(before_,
                             [&](const Task& one) { return is_newer_container(one, task); }) &&
         std::ranges::all_of(since_,
                             [&](const Task& one) { return is_newer_container(task, one); }) &&
         matches_ports(summary["Ports"]) && matches_usage(backends, summary);
}

}  // namespace es::daemon::api
