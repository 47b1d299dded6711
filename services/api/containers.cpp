// /containers: the tasks of this node, as Docker shows their containers.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/utf8.h"
#include "core/model/ipv6.h"
#include "services/api/filters.h"
#include "services/api/lookup.h"
#include "services/api/routes.h"
#include "services/api/shapes.h"
#include "services/json/time_text.h"

namespace es::api {

namespace {

std::string_view container_state(const Task& task) {
  if (container_runs(task.status)) return "running";
  return is_terminal(task.status.state) ? "exited" : "created";
}

std::string health_suffix(const Health* health) {
  if (health == nullptr) return {};
  const std::string state(to_string(health->state));
  return (health->state == HealthState::kStarting ? " (health: " : " (") + state + ")";
}

// "Up 5 minutes (healthy)", "Exited (0) 3 days ago", "Created"
std::string status_text(const Task& task, const Health* health, WallTime now) {
  const std::string age = json::human_duration(now - task.status.timestamp);
  if (container_runs(task.status)) return "Up " + age + health_suffix(health);
  if (!is_terminal(task.status.state)) return "Created";
  return "Exited (" + std::to_string(task.status.container.exit_code) + ") " + age + " ago";
}

std::string name_of(const ClusterControl& control, NetworkId id) {
  if (const state::Tables* tables = control.tables()) {
    if (const auto network = state::find_row<Network>(tables->rows<Network>(), id))
      return network->spec.name;
  }
  const std::vector<Network> known = control.local_networks();
  const auto network = std::ranges::find(known, id, &Network::id);
  return network == known.end() ? id.to_string() : network->spec.name;
}

Json network_settings(const ClusterControl& control, const Task& task) {
  Json ports = Json::object();
  for (const PublishedPort& port : task.host_ports) {
    const std::string key =
        std::to_string(port.target) + "/" + std::string(to_string(port.protocol));
    ports[key].push_back({{"HostIp", "0.0.0.0"}, {"HostPort", std::to_string(port.published)}});
  }
  Json networks = Json::object();
  for (const NetworkAddress& one : task.addresses) {
    Json& network = networks[name_of(control, one.network)];
    network = {{"NetworkID", one.network.to_string()},
               {"IPAddress", ipv4_text(one.address)},
               {"IPPrefixLen", one.prefix_bits}};
    if (one.ipv6_prefix == 0) continue;
    network["GlobalIPv6Address"] = ipv6_text(ipv6_bytes(one.ipv6_prefix, one.address));
    network["GlobalIPv6PrefixLen"] = is_shared(one) ? 64 : 128;
  }
  for (const NetworkAttachmentConfig& one : task.spec->networks) {
    if (!NetworkId::parse(one.target)) networks[one.target] = Json::object();
  }
  return {{"Ports", std::move(ports)}, {"Networks", std::move(networks)}};
}

std::string command_line(const ContainerSpec& container) {
  std::string text;
  for (const auto* words : {&container.command, &container.args}) {
    for (const std::string& word : *words) text += (text.empty() ? "" : " ") + word;
  }
  return text;
}

Json container_summary(const ClusterControl& control, const Task& task) {
  Json ports = Json::array();
  for (const PublishedPort& port : task.host_ports) {
    ports.push_back({{"IP", "0.0.0.0"},
                     {"PrivatePort", port.target},
                     {"PublicPort", port.published},
                     {"Type", to_string(port.protocol)}});
  }
  return {{"Id", task.id.to_string()},
          {"Names", {"/" + container_name(task)}},
          {"Image", task.spec->container.image},
          {"ImageID", ""},
          {"Command", command_line(task.spec->container)},
          {"Created", task.meta.created_at.ns / seconds(1).ns},
          {"Ports", std::move(ports)},
          {"Labels", json::write(container_labels(task))},
          {"State", container_state(task)},
          {"Status", status_text(task, control.health_of(task.id), control.now())},
          {"HostConfig", Json::object()},
          {"NetworkSettings", {{"Networks", network_settings(control, task)["Networks"]}}},
          {"Mounts", Json::array()}};
}

void list_containers(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"id", "name", "label", "status", "health"}));
  const bool shows_all = call->flag("all") || filters.has("status");
  std::vector<Task> tasks = call->control.local_tasks();
  std::ranges::stable_sort(tasks, std::ranges::greater(),
                           [](const Task& task) { return task.meta.created_at; });
  Json list = Json::array();
  for (const Task& task : tasks) {
    const Health* health = call->control.health_of(task.id);
    const bool fits =
        (shows_all || container_runs(task.status)) &&
        filters.is_any_prefix("id", task.id.to_string()) &&
        filters.is_any_prefix("name", container_name(task)) &&
        filters.is_any("status", container_state(task)) &&
        filters.is_any("health", health != nullptr ? to_string(health->state) : "none") &&
        filters.are_labels("label", container_labels(task));
    if (fits) list.push_back(container_summary(call->control, task));
  }
  call->reply(list);
}

// By ID, the start of an ID, or name.
std::optional<Task> find_container(const ClusterControl& control, std::string_view text) {
  for (const Task& task : control.local_tasks()) {
    if (task.id.to_string().starts_with(text) || container_name(task) == text) return task;
  }
  return std::nullopt;
}

Json state_document(const Task& task, const Health* health) {
  const TaskStatus& status = task.status;
  const std::string since = json::rfc3339(status.timestamp);
  const std::string never = json::rfc3339({});
  Json state{{"Status", container_state(task)},
             {"Running", container_runs(status)},
             {"Paused", false},
             {"Restarting", false},
             {"OOMKilled", status.container.oom_killed},
             {"Dead", false},
             {"Pid", status.container.pid},
             {"ExitCode", status.container.exit_code},
             {"Error", status.err},
             {"StartedAt", container_runs(status) ? since : never},
             {"FinishedAt", is_terminal(status.state) ? since : never}};
  if (health != nullptr) state["Health"] = json::write(*health);
  return state;
}

void inspect_container(const CallPtr& call) {
  const auto task = find_container(call->control, call->argument(0));
  if (!task) {
    return call->fail(
        not_found("No such container: " + shortened(call->argument(0)) +
                  " (edgeswarm runs containers only as tasks; `docker ps` lists those "
                  "of this node)"));
  }
  const ContainerSpec& container = task->spec->container;
  call->reply({{"Id", task->id.to_string()},
               {"Created", json::rfc3339(task->meta.created_at)},
               {"Path", ""},
               {"Args", Json::array()},
               {"State", state_document(*task, call->control.health_of(task->id))},
               {"Image", container.image},
               {"Name", "/" + container_name(*task)},
               {"RestartCount", 0},
               {"Driver", "overlay2"},
               {"Platform", "linux"},
               {"HostConfig", Json::object()},
               {"Mounts", Json::array()},
               {"Config",
                {{"Hostname", container.hostname},
                 {"User", container.user},
                 {"Tty", container.tty},
                 {"OpenStdin", container.open_stdin},
                 {"Env", json::write(container.env)},
                 {"Healthcheck", json::write(container.health_check)},
                 {"Cmd", json::write(container.args)},
                 {"Image", container.image},
                 {"WorkingDir", container.dir},
                 {"Labels", json::write(container_labels(*task))}}},
               {"NetworkSettings", network_settings(call->control, *task)}});
}

constexpr std::array kContainerRoutes{
    Route{"GET", "/containers/json", Access::kAnyone, list_containers},
    Route{"GET", "/containers/{}/json", Access::kAnyone, inspect_container},
};

}  // namespace

std::span<const Route> container_routes() { return kContainerRoutes; }

}  // namespace es::api
