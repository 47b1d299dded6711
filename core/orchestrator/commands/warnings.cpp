#include "core/orchestrator/commands/warnings.h"

#include <algorithm>

#include "core/model/dependency.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMaxNodesNamed = 3;  // keeps a warning short

using Controller = bool NodeDescription::*;

// Returns the nodes that may run the task, but lack the cgroup controller.
std::vector<std::string> nodes_without(Controller controller, const TaskSpec& task,
                                       const state::Draft& draft) {
  std::vector<std::string> names;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->description.*controller || !state::runs_tasks(*node)) continue;
    if (state::meets_constraints(task.placement.constraints, *node))
      names.push_back(node->description.hostname);
  }
  std::sort(names.begin(), names.end());
  return names;
}

// "2 nodes (m1, m2): their"
std::string nodes_and_their(const std::vector<std::string>& names) {
  std::string text = std::to_string(names.size()) + (names.size() == 1 ? " node (" : " nodes (");
  for (size_t i = 0; i < std::min(names.size(), kMaxNodesNamed); ++i)
    text += (i == 0 ? "" : ", ") + names[i];
  return text + (names.size() > kMaxNodesNamed ? ", …" : "") +
         (names.size() == 1 ? "): its" : "): their");
}

}  // namespace

std::vector<std::string> warnings_about(const TaskSpec& task, const state::Draft& draft) {
  const Resources& limits = task.resources.limits;
  const bool reserves_memory = task.resources.reservations.memory_bytes > 0;
  struct Use {
    bool is_used;
    const char* consequence;  // without the controller
    Controller controller;
    const char* name;
  };
  const Use uses[] = {
      {reserves_memory || limits.memory_bytes > 0,
       reserves_memory ? "memory cannot be reserved on " : "memory limits are not enforced on ",
       &NodeDescription::memory_controller, "memory"},
      {limits.cpu_nano > 0, "CPU limits are not enforced on ", &NodeDescription::cpu_controller,
       "cpu"},
      {limits.pids > 0, "PID limits are not enforced on ", &NodeDescription::pids_controller,
       "pids"},
  };
  std::vector<std::string> warnings;
  for (const Dependency& one : dependencies_of(task.container.labels)) {
    if (one.is_required && !draft.service_by_name(one.service))
      warnings.push_back("the dependency " + one.service +
                         " does not exist; no task starts until that service is created");
  }
  for (const Use& use : uses) {
    if (!use.is_used) continue;
    const std::vector<std::string> names = nodes_without(use.controller, task, draft);
    if (!names.empty())
      warnings.push_back(use.consequence + nodes_and_their(names) + " " + use.name +
                         " controller is off");
  }
  return warnings;
}

}  // namespace es::orchestrator
