#include "core/orchestrator/deploy_outcome.h"

#include "core/model/restart_policy.h"
#include "core/orchestrator/updater.h"

namespace es::orchestrator {

namespace {

// A clock that was set back says nothing against a task.
bool has_passed(WallTime from, WallTime to, Duration period) {
  return to < from || to - from >= period;
}

// The start of a container is not recorded, so the time since the creation of its task stands in
// for it, unless the updater has doubts about the specification.
bool has_outlasted(const Task& task, Duration monitor, bool is_doubted, WallTime wall) {
  const TaskStatus& status = task.status;
  if (has_done_its_work(task)) return true;
  if (task.job_iteration) return false;
  if (is_doubted) return is_serving(status) && has_passed(task.meta.updated_at, wall, monitor);
  if (task.attempt > status.restarts.failure_streak)
    return true;  // a long run has reset the streak
  const bool has_ended = is_terminal(status.state);
  return (has_ended ? !status.container.container_id.empty() && !is_unhealthy(status)
                    : is_serving(status)) &&
         has_passed(task.meta.created_at, has_ended ? task.meta.updated_at : wall,
                    task.start_delay + monitor);
}

bool is_rolled_back(const Service& service) {
  return service.update_status && service.update_status->state >= UpdateState::kRollbackStarted;
}

}  // namespace

DeployOutcome outcome_of(const state::Draft& draft, const Service& service, WallTime wall) {
  const UpdateConfig update = service.spec.update.value_or(UpdateConfig());
  if (!service.has_spec_failed &&
      (is_rolled_back(service) || service.job_status || service.is_skipped ||
       (is_in_state(service, UpdateState::kCompleted) &&
        update.failure_action != FailureAction::kContinue)))
    return DeployOutcome::kSucceeded;
  // A rollback to this specification would judge it by its own period.
  const Duration monitor = std::min(
      update.monitor.value_or(kDefaultMonitorPeriod),
      service.spec.rollback.value_or(UpdateConfig()).monitor.value_or(Duration{INT64_MAX}));
  const bool is_paused = is_in_state(service, UpdateState::kPaused) || service.has_spec_failed;
  const bool is_doubted = is_paused || is_in_state(service, UpdateState::kUpdating);
  DeployOutcome outcome = is_paused    ? DeployOutcome::kFailed
                          : is_doubted ? DeployOutcome::kIncomplete
                                       : DeployOutcome::kSucceeded;
  for (const state::Ref<Task>& task : draft.tasks_of_service(service.id)) {
    if (task->spec != service.spec.task) continue;
    if (has_outlasted(*task, monitor, is_doubted, wall)) return DeployOutcome::kSucceeded;
    const TaskState state = task->status.state;
    if (state == TaskState::kFailed || state == TaskState::kRejected ||
        task->status.restarts.failure_streak > 0)
      outcome = DeployOutcome::kFailed;
    else if (outcome == DeployOutcome::kSucceeded)
      outcome = DeployOutcome::kIncomplete;
  }
  return outcome;
}

}  // namespace es::orchestrator
