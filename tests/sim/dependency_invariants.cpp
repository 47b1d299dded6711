#include "tests/sim/dependency_invariants.h"

#include <utility>
#include <vector>

#include "core/model/dependency.h"

namespace es::sim {

// A guest that is not being stopped is in the network of a container of its owner that keeps running.
static bool is_stray_guest(const std::map<TaskId, agent::LocalTask>& tasks,
                           const agent::LocalTask& local) {
  if (local.container != agent::ContainerPhase::kRunning || !is_guest(*local.task.spec))
    return false;
  const auto owner = tasks.find(local.network_owner.task);
  return owner == tasks.end() || owner->second.container != agent::ContainerPhase::kRunning ||
         owner->second.task.service_name != network_owner_of(*local.task.spec);
}

// The tables of a follower may be behind.
void DependencyInvariants::note_releases(const Board& board,
                                         const std::vector<state::Event>& events) {
  const node::Replica* const replica = board.node()->replica();
  if (events.empty() || replica == nullptr || replica->raft().role() != raft::Role::kLeader) return;
  services_in_release_.clear();
  for (const auto& [id, service] : replica->tables().rows<Service>()) {
    if (service->rollout) services_in_release_.insert(service->spec.name);
  }
}

std::string DependencyInvariants::check(Board& board, const std::vector<state::Event>& events,
                                        Instant now) {
  if (!board.is_up()) return {};
  note_releases(board, events);
  const auto& tasks = board.node()->agent().tasks();
  std::vector<std::pair<const Task*, bool>> new_starts;
  for (const auto& [id, local] : tasks) {
    if (is_stray_guest(tasks, local))
      return board.name() + " runs " + local.task.service_name +
             " without the owner of its network";
    if (local.dependency_deadline != kNever) deadlines_[id] = local.dependency_deadline;
    const bool has_process = agent::owns_process(local.container);
    if (!has_process && local.status.state != TaskState::kComplete) continue;
    if (!started_tasks_.insert(id).second) continue;
    const bool has_started_before = !started_services_.insert(local.task.service_name).second;
    if (has_started_before && deadlines_.contains(id) && now >= deadlines_[id]) continue;
    if (has_process && !local.is_adopted) new_starts.emplace_back(&local.task, has_started_before);
  }
  for (const auto& [task, has_started_before] : new_starts) {
    for (const Dependency& dependency : dependencies_of(task->spec->container.labels)) {
      if (!dependency.is_required || started_services_.contains(dependency.service)) continue;
      if (has_started_before && dependency.condition == DependencyCondition::kCompleted &&
          services_in_release_.contains(dependency.service))
        continue;
      for (const auto& [id, other] : tasks) {
        if (other.task.service_name == dependency.service && agent::wants_to_run(other.task))
          return board.name() + " starts " + task->service_name + " before " + dependency.service;
      }
    }
  }
  return {};
}

}  // namespace es::sim
