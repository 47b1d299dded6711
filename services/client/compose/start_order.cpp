#include "services/client/compose/start_order.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/model/dependency.h"
#include "core/model/task_settings.h"
#include "services/client/compose/keys.h"

namespace es::client::compose {

namespace {

// Compose restarts nothing by default, but Swarm restarts even a task that has exited with 0.
void make_run_once(ServiceSpec& spec) {
  if (spec.mode.replicated_job || spec.mode.global_job) return;
  RestartCondition& condition = spec.task.own().restart.condition;
  if (condition != RestartCondition::kNone) condition = RestartCondition::kOnFailure;
}

}  // namespace

// An item of the list, or a member of the mapping.
Status ServiceBuilder::read_dependency(const Value& value, const char* flag) {
  const bool is_short = service_["depends_on"].kind != Value::Kind::kMapping;
  if (!is_short) ES_CHECK(check_section(value, "services.depends_on", project_.warnings));
  const std::string& name = is_short ? value.text : value.key;
  ES_TRY(const bool is_marked_required, bool_of(value["required"]));
  const bool is_required = is_marked_required || !value["required"];
  if (project_.document["services"].find(name) == nullptr) {
    if (is_required)
      return value.make_error("service \"" + shortened(name) +
                              "\" is not in the stack; define it, activate its profile, or set "
                              "required: false");
    project_.warnings.push_back(
        value.diagnostic("this service is not in the stack, so it is not waited for"));
    return {};
  }
  const std::string condition = value["condition"] ? ":" + value["condition"].text : "";
  return set(flag, project_.name + "_" + name + condition + (is_required ? "" : ":optional"),
             value);
}

Status apply_start_order(std::vector<StackService>& services) {
  const auto find = [&](const std::string& name) {
    return std::ranges::find(services, name, &StackService::name);
  };
  DependencyGraph graph;
  for (const StackService& one : services)
    graph[one.name()] = dependencies_of(one.container().labels);
  std::vector<std::string> order;
  for (const StackService& one : services) {
    if (const Status added = append_in_start_order(graph, one.name(), order); !added.ok())
      return invalid(one.location + added.error().message);
    for (const Dependency& dependency : graph[one.name()]) {
      const auto other = find(dependency.service);
      if (dependency.condition == DependencyCondition::kCompleted && other != services.end())
        make_run_once(other->spec);
    }
  }
  std::vector<StackService> sorted;
  for (const std::string& name : order) sorted.push_back(*find(name));
  services = std::move(sorted);
  return {};
}

}  // namespace es::client::compose
