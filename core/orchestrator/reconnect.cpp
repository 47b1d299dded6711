#include "core/orchestrator/reconnect.h"

#include <algorithm>

#include "core/model/restart_policy.h"
#include "core/orchestrator/slot.h"
#include "core/placement/filter.h"
#include "core/state/dirty.h"
#include "core/state/reservations.h"

namespace es::orchestrator {
namespace {

using state::Ref;

void set_connectivity(Round& round, Task task, Connectivity connectivity) {
  if (std::exchange(task.connectivity, connectivity) != connectivity)
    round.draft.put(std::move(task));
}

// Returns true if a task of the slot that should work is on a node that is not lost, and `has`.
template <class Predicate>
bool has_replacement(const Round& round, const Slot& slot, Predicate has) {
  return std::ranges::any_of(slot.tasks, [&](const Ref<Task>& listed) {
    const Ref<Task> task = round.draft.task(listed->id);
    return task->desired_state <= TaskState::kComplete && has(*task) &&
           !is_node_lost(round, task->node_id);
  });
}

// The service's constraints count, because a change of only these does not replace a task.
// Without a replacement, has_lost_device() decides about a task whose device has gone. A tie that has
// passed to a successor never returns, because the wires are on that board now.
bool may_stay(const Round& round, const Service& service, const Slot& slot, Task task,
              const Ref<Node>& node) {
  task.spec.own().placement.constraints = service.spec.task->placement.constraints;
  const placement::Request request = placement::request_for(round.draft, task);
  if (request.devices.binding && request.devices.binding->node_id != node->id) return false;
  const placement::Candidate candidate = placement::candidate_without(round.draft, node, task);
  return has_replacement(round, slot, state::holds_reservation) || !container_runs(task.status)
             ? placement::may_stay(request, candidate)
             : placement::may_stay(request, candidate, {placement::Filter::kDevices});
}

// An original that does not serve, as after a reboot, still has its node's data and images. It
// stays unless a replacement has started. So does one that has ended meanwhile: its restart policy
// then decides.
bool should_resume(const Round& round, const Service& service, const Slot& slot, const Task& task,
                   const Ref<Node>& node) {
  const auto serves = [](const Task& other) { return is_serving(other.status); };
  // A paused update leaves the old tasks running, because the new ones may not work.
  const bool is_only_one_that_works =
      is_update_paused(service) && serves(task) && !has_replacement(round, slot, serves);
  if (state::is_dirty(service, task, node.get()) && !is_only_one_that_works) return false;
  if (is_stopped_as_unhealthy(task, task.status) && !is_terminal(task.status.state)) return false;
  if (!may_stay(round, service, slot, task, node)) return false;
  const auto has_completed = [&](const Ref<Task>& other) {
    return other->status.state == TaskState::kComplete &&
           other->job_iteration == task.job_iteration;
  };
  if (service.job_status &&
      (task.job_iteration.value_or(0) != service.job_status->iteration.index ||
       std::ranges::any_of(slot.tasks, has_completed)))
    return false;
  if (is_serving(task.status)) return true;
  // Resuming would delete the only record that a step has completed.
  const auto has_done_it_instead = [&](const Ref<Task>& other) {
    return is_older(task, *other) && has_done_its_work(*other);
  };
  if (std::ranges::any_of(slot.tasks, has_done_it_instead)) return false;
  return !has_replacement(round, slot,
                          [](const Task& other) { return container_runs(other.status); });
}

// The replacements are deleted, so that the newest task of a slot still shows its state.
void resume(Round& round, const Service& service, const Slot& slot, Task task) {
  for (const Ref<Task>& other : slot.tasks) {
    if (other->id == task.id) continue;
    round.set_desired(*other, is_older(task, *other) ? TaskState::kRemove : TaskState::kShutdown);
    if (!is_older(task, *other) || !is_terminal(task.status.state)) continue;
    Task needless = *round.draft.task(other->id);
    needless.replaces = task.id;  // its removal does not free the slot
    round.draft.put(std::move(needless));
  }
  const bool has_started = task.status.state >= TaskState::kRunning || container_runs(task.status);
  task.desired_state = has_started ? working_state(service) : TaskState::kReady;
  set_connectivity(round, std::move(task), Connectivity::kConnected);
}

void reconcile_original(Round& round, const Service& service, const Slot& slot, const Task& task) {
  const Ref<Node> node = round.draft.node(task.node_id);
  const bool has_ended_by_itself =
      task.status.state == TaskState::kComplete || task.status.state == TaskState::kFailed;
  const bool is_decided_now = task.connectivity == Connectivity::kReconnected && node &&
                              round.liveness.of(node->id) == NodeState::kReady;
  if (!node || (is_terminal(task.status.state) && !(has_ended_by_itself && is_decided_now)))
    return set_connectivity(round, task, Connectivity::kConnected);

  if (round.liveness.of(node->id) == NodeState::kDown) {
    const Instant deadline = round.down_since(node->id) + round.policy.keep_original;
    const bool is_expired = round.now >= deadline;
    if (!is_expired) round.wake_at(deadline);
    // Without a replacement, nothing would be gained by stopping the original.
    const bool gives_up = is_expired && has_replacement(round, slot, state::holds_reservation);
    return set_connectivity(round, task,
                            gives_up ? Connectivity::kConnected : Connectivity::kDisconnected);
  }
  if (!is_decided_now) return;
  if (should_resume(round, service, slot, task, node))
    resume(round, service, slot, task);
  else
    set_connectivity(round, task, Connectivity::kConnected);
}

}  // namespace

void reconcile_disconnected(Round& round, const Service& service) {
  std::vector<Ref<Task>> tasks = round.draft.tasks_of_service(service.id);
  if (std::ranges::none_of(tasks, &Task::may_resume)) return;
  for (const Slot& slot : slots_of(service, std::move(tasks))) {
    for (const Ref<Task>& listed : slot.tasks) {
      const Ref<Task> task = round.draft.task(listed->id);
      if (task->may_resume()) reconcile_original(round, service, slot, *task);
    }
  }
}

}  // namespace es::orchestrator
