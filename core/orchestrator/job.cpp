#include <algorithm>
#include <set>

#include "core/model/job_schedule.h"
#include "core/model/task_devices.h"
#include "core/orchestrator/reconcile.h"
#include "core/state/constraint.h"
#include "core/state/dirty.h"
#include "core/state/reservations.h"
#include "core/state/waiting.h"

namespace es::orchestrator {

namespace {

using state::Ref;

// Of a scheduled job. The cluster's limit for the history of a slot applies, too.
constexpr uint64_t kMaxKeptRuns = 10;

uint64_t iteration_of(const Service& service) {
  return service.job_status ? service.job_status->iteration.index : 0;
}

bool is_idle_job(const Service& service) {
  return service.job_status && service.job_status->is_idle;
}

bool has_completed(const Slot& slot) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(), [](const Ref<Task>& task) {
    return task->status.state == TaskState::kComplete;
  });
}

// A run of a scheduled job outlasts an update, unless it still waits for a node. The update may be what
// it waits for, and it holds up all later runs.
bool waits_with_old_spec(const Round& round, const Service& service, const Task& task) {
  return state::needs_node(task) &&
         state::is_dirty(service, task, round.draft.node(task.node_id).get());
}

// Restarts failed tasks. Shuts down only tasks that would do the work twice: the slot has
// completed, maybe on a node that was drained or cut off, or a later task continues it (a leader
// was lost before it had written all of a large change).
void reconcile_job_slot(Round& round, RestartSupervisor& restarts, const Service& service,
                        const Slot& slot) {
  const Task& last = *slot.tasks.back();
  for (const Ref<Task>& task : slot.tasks) {
    if (!may_still_complete(*task)) continue;
    const bool on_invalid_node = is_on_invalid_node(round, *task);
    const bool has_successor = task->id != last.id && may_still_complete(last);
    if (has_completed(slot) || waits_with_old_spec(round, service, *task)) {
      round.set_desired(*task, TaskState::kShutdown);
    } else if (!on_invalid_node && !is_terminal(task->status.state)) {
      continue;
    } else if (has_successor || (on_invalid_node && is_global(service))) {
      round.evict(*task);
    } else {
      restarts.restart(round, service, *task);
    }
  }
}

// Reconciles the slots of this iteration and returns them. Stops the tasks of earlier iterations.
std::vector<Slot> reconcile_job_slots(Round& round, RestartSupervisor& restarts,
                                      const Service& service) {
  const auto slots_now = [&] {
    std::vector<Ref<Task>> tasks = round.draft.tasks_of_service(service.id);
    std::erase_if(tasks, [&](const Ref<Task>& task) {
      return task->job_iteration.value_or(0) != iteration_of(service);
    });
    return slots_of(service, std::move(tasks));
  };
  const uint64_t kept_runs = service.spec.labels.contains(kScheduleLabel) ? kMaxKeptRuns : 1;
  for (const Ref<Task>& task : round.draft.tasks_of_service(service.id)) {
    const uint64_t age = iteration_of(service) - task->job_iteration.value_or(0);
    if (age > 0)
      round.set_desired(*task, age < kept_runs ? TaskState::kShutdown : TaskState::kRemove);
  }
  for (const Slot& slot : slots_now()) reconcile_job_slot(round, restarts, service, slot);
  return slots_now();
}

bool is_in_progress(const Slot& slot) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(),
                     [](const Ref<Task>& task) { return may_still_complete(*task); });
}

// A slot is tried again until it has completed or its last task has failed for good. Earlier
// failures do not matter, because the task that followed may have ended with a node that was
// drained or down.
bool is_free(const Round& round, RestartSupervisor& restarts, const Service& service,
             const Slot& slot) {
  if (is_in_progress(slot) || has_completed(slot)) return false;
  const Task& last = *slot.tasks.back();
  if (is_global(service) && last.may_resume()) return false;
  const bool failed =
      last.status.state == TaskState::kFailed || last.status.state == TaskState::kRejected;
  return !failed || restarts.should_restart(round, service, last);
}

// Ready, not running: the slot's previous task may still be stopping.
void begin_slot(Round& round, const Service& service, const SlotKey& key) {
  round.draft.put(new_task(round, service, key, TaskState::kReady));
}

}  // namespace

void reconcile_replicated_job(Round& round, RestartSupervisor& restarts, ServiceId id) {
  const Ref<Service> service = round.draft.service(id);
  const ReplicatedJobMode& mode = *service->spec.mode.replicated_job;
  const uint64_t max_concurrent = mode.max_concurrent.value_or(1);
  const uint64_t total = mode.total_completions.value_or(max_concurrent);
  std::set<uint64_t> taken;
  uint64_t in_progress = 0;
  for (const Slot& slot : reconcile_job_slots(round, restarts, *service)) {
    if (!is_free(round, restarts, *service, slot)) taken.insert(slot.key.number);
    if (is_in_progress(slot)) ++in_progress;
  }
  if (is_idle_job(*service)) return;
  for (uint64_t number = 0; number < total && in_progress < max_concurrent; ++number) {
    if (taken.contains(number)) continue;
    begin_slot(round, *service, {id, number, NodeId()});
    ++in_progress;
  }
}

void reconcile_global_job(Round& round, RestartSupervisor& restarts, ServiceId id) {
  const Ref<Service> service = round.draft.service(id);
  // An iteration covers the nodes that existed when it started, so those that are older than its
  // oldest task.
  uint64_t began = 0;  // index; 0: now
  std::set<NodeId> taken;
  for (const Slot& slot : reconcile_job_slots(round, restarts, *service)) {
    const uint64_t index = slot.tasks.front()->meta.created_index;
    if (began == 0 || (index != 0 && index < began)) began = index;
    if (!is_free(round, restarts, *service, slot)) taken.insert(slot.key.node);
  }
  if (is_idle_job(*service)) return;
  for (const Ref<Node>& node : round.draft.nodes()) {
    if (taken.contains(node->id) || !state::runs_tasks(*node)) continue;
    if (node->spec.availability != NodeAvailability::kActive) continue;
    if (round.liveness.of(node->id) != NodeState::kReady) continue;
    if (!state::meets_constraints(service->spec.task->placement.constraints, *node)) continue;
    if (unreported_device(node->devices, devices_of(*service->spec.task))) continue;
    if (began != 0 && node->meta.created_index > began) continue;
    begin_slot(round, *service, {id, 0, node->id});
  }
}

}  // namespace es::orchestrator
