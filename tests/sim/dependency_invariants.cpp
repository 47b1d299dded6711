#include "tests/sim/dependency_invariants.h"

#include <vector>

#include "core/model/dependency.h"

namespace es::sim {

std::string DependencyInvariants::check(Board& board) {
  if (!board.is_up()) return {};
  const auto& tasks = board.node()->agent().tasks();
  std::vector<const Task*> new_starts;
  for (const auto& [id, local] : tasks) {
    const bool has_process = agent::owns_process(local.container);
    if (!has_process && local.status.state != TaskState::kComplete) continue;
    if (!started_tasks_.insert(id).second) continue;
    started_services_.insert(local.task.service_name);
    if (has_process && !local.is_adopted) new_starts.push_back(&local.task);
  }
  for (const Task* task : new_starts) {
    for (const Dependency& dependency : dependencies_of(task->spec->container.labels)) {
      if (!dependency.is_required || started_services_.contains(dependency.service)) continue;
      for (const auto& [id, other] : tasks) {
        if (other.task.service_name == dependency.service && agent::wants_to_run(other.task))
          return board.name() + " starts " + task->service_name + " before " + dependency.service;
      }
    }
  }
  return {};
}

}  // namespace es::sim
