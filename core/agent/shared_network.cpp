#include "core/agent/shared_network.h"

#include <algorithm>

namespace es::agent {

namespace {

Dependency dependency_on_owner(const Task& guest) {
  Dependency owner{std::string(network_owner_of(*guest.spec))};
  for (const Dependency& one : dependencies_of(guest.spec->container.labels)) {
    if (one.service == owner.service && one.is_required) owner.condition = one.condition;
  }
  return owner;
}

}  // namespace

const LocalTask* find_network_owner(const LocalTasks& tasks, const Task& guest) {
  if (!is_guest(*guest.spec)) return nullptr;
  const Dependency wanted = dependency_on_owner(guest);
  for (const auto& [id, other] : tasks.assigned) {
    if (other.task.service_name != wanted.service) continue;
    if (other.container != ContainerPhase::kRunning || !has_own_network(*other.task.spec)) continue;
    if (wanted.condition != DependencyCondition::kHealthy || is_serving(other.status))
      return &other;
  }
  return nullptr;
}

TaskWait wait_for_network_owner(const LocalTasks& tasks, const Task& task) {
  if (!is_guest(*task.spec) || find_network_owner(tasks, task) != nullptr) return {};
  const Dependency owner = dependency_on_owner(task);
  // Only the leader knows whether the owner has been removed or has failed for good.
  return task.waits_for->service == owner.service ? *task.waits_for : TaskWait::of(owner);
}

bool has_lost_network_owner(const LocalTasks& tasks, const LocalTask& local) {
  if (!is_guest(*local.task.spec)) return false;
  const auto owner = tasks.assigned.find(local.network_owner.task);
  return owner == tasks.assigned.end() || owner->second.container != ContainerPhase::kRunning ||
         owner->second.status.container.pid != local.network_owner.pid;
}

bool has_running_guest(const LocalTasks& tasks, TaskId owner) {
  for (const auto& [id, other] : tasks.assigned) {
    if (other.network_owner.task == owner && owns_process(other.container)) return true;
  }
  return std::ranges::any_of(tasks.terminating,
                             [&](const auto& one) { return one.second.network_owner == owner; });
}

}  // namespace es::agent
