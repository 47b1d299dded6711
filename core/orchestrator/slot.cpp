#include "core/orchestrator/slot.h"

#include <algorithm>
#include <limits>
#include <tuple>

#include "core/state/new_task.h"

namespace es::orchestrator {

bool is_job(const Service& service) {
  return service.spec.mode.replicated_job || service.spec.mode.global_job;
}

bool is_global(const Service& service) {
  return service.spec.mode.global || service.spec.mode.global_job;
}

TaskState working_state(const Service& service) {
  return is_job(service) ? TaskState::kComplete : TaskState::kRunning;
}

SlotKey slot_of(const Service& service, const Task& task) {
  return is_global(service) ? SlotKey{service.id, 0, task.node_id}
                            : SlotKey{service.id, task.slot, NodeId()};
}

bool is_older(const Task& a, const Task& b) {
  const auto made = [](const Task& task) {
    return task.meta.created_index == 0 ? std::numeric_limits<uint64_t>::max()
                                        : task.meta.created_index;
  };
  return std::tuple(made(a), a.id) < std::tuple(made(b), b.id);
}

std::vector<Slot> slots_of(const Service& service, std::vector<state::Ref<Task>> tasks) {
  std::sort(tasks.begin(), tasks.end(), [&](const state::Ref<Task>& a, const state::Ref<Task>& b) {
    const SlotKey key_a = slot_of(service, *a);
    const SlotKey key_b = slot_of(service, *b);
    return key_a != key_b ? key_a < key_b : is_older(*a, *b);
  });
  std::vector<Slot> slots;
  for (state::Ref<Task>& task : tasks) {
    const SlotKey key = slot_of(service, *task);
    if (slots.empty() || slots.back().key != key) slots.push_back({key, {}});
    slots.back().tasks.push_back(std::move(task));
  }
  return slots;
}

Task new_task(Round& round, const Service& service, const SlotKey& slot, TaskState desired) {
  Task task = state::new_task_of(service, TaskId::draw(round.prng), round.wall);
  task.slot = slot.number;
  task.node_id = slot.node;
  task.desired_state = desired;
  return task;
}

NodeId inherited_home(const Task& task) {
  return task.home_node == task.node_id ? NodeId() : task.home_node;
}

bool counts_as_serving(const Service& service, const Task& task) {
  if (is_serving(task.status)) return true;
  if (!service.rollout || !service.rollout->ignores_check) return false;
  return container_runs(task.status) && is_unhealthy(task.status) && has_advisory_health(task);
}

bool may_roll_back(const Service& service) {
  if (!service.previous_spec || service.has_previous_failed) return false;
  if (service.rollout) return service.rollout->undo == UndoAction::kRollBack;
  return is_in_state(service, UpdateState::kUpdating) && service.spec.update &&
         service.spec.update->failure_action == FailureAction::kRollback;
}

}  // namespace es::orchestrator
