#include "core/orchestrator/reaper.h"

#include <algorithm>
#include <limits>

#include "core/orchestrator/slot.h"

namespace es::orchestrator {

namespace {

using state::Ref;

// No agent knows the task, so none will report its end.
bool never_had_node(const Task& task) { return task.status.state < TaskState::kAssigned; }

void finalize_task(Round& round, const Task& task, bool service_is_gone) {
  if (service_is_gone)
    round.set_desired(task, TaskState::kRemove);
  else if (task.desired_state <= TaskState::kComplete)
    return;
  const Ref<Task> current = round.draft.task(task.id);
  if (current->desired_state <= TaskState::kComplete) return;
  if (current->desired_state == TaskState::kRemove) {
    if (never_had_node(*current) || is_terminal(current->status.state))
      round.draft.remove(current->id);
  } else if (never_had_node(*current)) {
    round.set_observed(*current, TaskState::kShutdown, "shutdown", "");
  }
}

// Returns nothing if all tasks are kept.
std::optional<uint64_t> history_limit(const Cluster& cluster, const Service& service,
                                      bool above_high_water) {
  const uint64_t bound =
      above_high_water ? kDefaultTaskHistory : std::numeric_limits<uint64_t>::max();
  if (cluster.spec.task_history < 0) return above_high_water ? std::optional(bound) : std::nullopt;
  // Keep the first task and all its restarts, so that people can see them.
  const uint64_t attempts = service.spec.task->restart.max_attempts;
  if (attempts > 0 && attempts < std::numeric_limits<uint64_t>::max())
    return std::min(attempts + 1, bound);
  return std::min(static_cast<uint64_t>(cluster.spec.task_history), bound);
}

// The last task of a slot shows that the slot is done or given up. Without it, the slot would be
// free and get a new task.
bool is_slot_marker(const Slot& slot, const Ref<Task>& task) {
  return task == slot.tasks.back() && task->desired_state != TaskState::kRemove;
}

void trim_history(Round& round, const Slot& slot, uint64_t limit, bool keeps_last) {
  uint64_t count = slot.tasks.size();
  for (const Ref<Task>& task : slot.tasks) {
    if (count <= limit) return;
    if (!is_terminal(task->status.state) || task->desired_state <= TaskState::kRunning) continue;
    if (keeps_last && is_slot_marker(slot, task)) continue;
    round.draft.remove(task->id);
    --count;
  }
}

}  // namespace

void reap(Round& round, ServiceId id, bool above_high_water) {
  const Ref<Service> service = round.draft.service(id);
  const Ref<StackRelease> release = round.draft.find<StackRelease>({id.bits});  // see image_pulls.h
  const bool has_owner = service || (release && release->phase == ReleasePhase::kPulling);
  for (const Ref<Task>& task : round.draft.tasks_of_service(id))
    finalize_task(round, *task, !has_owner);
  const Ref<Cluster> cluster = round.draft.cluster();
  if (!cluster || !service) return;
  const std::optional<uint64_t> limit = history_limit(*cluster, *service, above_high_water);
  if (!limit) return;
  for (const Slot& slot : slots_of(*service, round.draft.tasks_of_service(id))) {
    // The history of a node ends with the node, but a job that was done there stays done.
    const bool node_is_gone = is_global(*service) && !round.draft.node(slot.key.node);
    trim_history(round, slot, node_is_gone ? 0 : *limit, !node_is_gone || is_job(*service));
  }
}

}  // namespace es::orchestrator
