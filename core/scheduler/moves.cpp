#include "core/scheduler/moves.h"

#include <algorithm>

#include "core/model/restart_policy.h"
#include "core/model/task_devices.h"
#include "core/model/task_volumes.h"
#include "core/state/affinity.h"
#include "core/state/new_task.h"
#include "core/state/prefetch.h"

namespace es::scheduler {

using state::Draft, state::Ref;

bool is_settled(const Draft& draft, const state::Liveness& liveness, ServiceId service) {
  return std::ranges::all_of(draft.tasks_of_service(service), [&](const Ref<Task>& task) {
    if (is_terminal(task->status.state) || liveness.of(task->node_id) != NodeState::kReady)
      return true;
    if (task->desired_state > TaskState::kRunning) return false;
    // A stop-first move leaves its slot down until the new task runs.
    if (!task->replaces.empty() && task->status.state < TaskState::kRunning) return false;
    const Ref<Task> old = draft.task(task->replaces);
    return !old || old->desired_state > TaskState::kRunning;
  });
}

bool can_move(const Draft& draft, const Task& task) {
  return task.desired_state == TaskState::kRunning && is_serving(task.status) && !is_of_job(task) &&
         task.spec->restart.condition != RestartCondition::kNone &&
         !state::has_affinity(draft, task) && !is_stateful(task) && !names_devices(*task.spec);
}

Task new_moving_task(const Draft& draft, const Service& service, const Task& old, NodeId to,
                     TaskId id, WallTime wall) {
  Task task = state::new_task_of(service, id, wall);
  task.slot = old.slot;
  task.node_id = to;
  task.desired_state =
      state::starts_first(draft, service) ? TaskState::kRunning : TaskState::kReady;
  task.attempt = old.spec_version == task.spec_version ? old.attempt : 0;
  task.replaces = old.id;
  if (old.home_node != old.node_id && old.home_node != to) task.home_node = old.home_node;
  return task;
}

}  // namespace es::scheduler
