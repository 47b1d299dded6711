#include "core/orchestrator/scheduled_job.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/orchestrator/reconcile.h"

namespace es::orchestrator {

namespace {

// After a clock has run this long without a jump, what other clocks have recorded is forgotten.
constexpr Duration kSteadyClockPeriod = hours(24);
// How late a run may start without counting as missed. Must exceed the election of a leader.
constexpr Duration kMaxStartDelay = minutes(1);

bool has_run_in_progress(const state::Draft& draft, ServiceId id) {
  return std::ranges::any_of(draft.tasks_of_service(id), [](const state::Ref<Task>& task) {
    return may_still_complete(*task);
  });
}

void begin_iteration(JobStatus& status, WallTime wall) {
  ++status.iteration.index;
  status.last_execution = wall;
  status.is_idle = false;
}

void begin_range(std::vector<DueTimes>& handled, WallTime due) {
  if (handled.size() >= JobStatus::kMaxHandled) handled.erase(handled.begin());
  handled.push_back({due, due});
}

// Handles the latest of the due times that have passed; the others are lost. Returns true if it
// starts a run. `first_due`: the earliest of them.
bool handle_due_time(const Round& round, const JobSchedule& schedule, WallTime first_due,
                     bool is_running, JobStatus& status) {
  std::vector<DueTimes>& handled = status.handled;
  const WallTime due = schedule.latest(round.wall).value_or(first_due);
  const bool was_handled = std::ranges::any_of(
      handled, [&](const DueTimes& times) { return times.covers(due, round.wall); });
  const bool is_skipped = (is_running && schedule.concurrency == Concurrency::kForbid) ||
                          (!schedule.catches_up && round.wall - due > kMaxStartDelay);
  if (due == first_due)
    handled.back().last = due;
  else
    begin_range(handled, due);
  if (handled.back().last - handled.back().first > kSteadyClockPeriod)
    handled.erase(handled.begin(), handled.end() - 1);
  if (was_handled || is_skipped) return false;
  begin_iteration(status, round.wall);
  return true;
}

}  // namespace

bool start_due_run(Round& round, ServiceId id, const JobSchedule& schedule) {
  if (round.wall < kMinScheduleTime || schedule.crons.empty()) return false;
  const state::Ref<Service> job = round.draft.service(id);
  JobStatus status = *job->job_status;
  std::vector<DueTimes>& handled = status.handled;
  // A new schedule, or a clock that went back, goes on from now.
  if (handled.empty() || round.wall < handled.back().first ||
      handled.back().last - round.wall > DueTimes::kMaxClockLead)
    begin_range(handled, schedule.latest(round.wall).value_or(round.wall));

  bool has_started = false;
  if (const auto due = schedule.next(handled.back().last); due && *due <= round.wall) {
    const bool is_running = has_run_in_progress(round.draft, id);
    // The end of a task runs the control loop again.
    if (!is_running || schedule.concurrency != Concurrency::kQueue)
      has_started = handle_due_time(round, schedule, *due, is_running, status);
  }
  if (const auto due = schedule.next(handled.back().last); due && *due > round.wall)
    round.wake_at(round.now + (*due - round.wall));
  if (status == *job->job_status) return false;
  Service changed = *job;
  changed.job_status = std::move(status);
  round.draft.put(std::move(changed));
  return has_started;
}

void on_job_changed(const state::Draft& draft, const Service* before, Service& job, WallTime wall) {
  const auto schedule = schedule_of(job.spec);
  if (before == nullptr) {
    job.job_status.emplace();
    job.job_status->is_idle = schedule.has_value();
    if (!schedule) job.job_status->last_execution = wall;
    return;
  }
  JobStatus& status = *job.job_status;
  const auto previous = schedule_of(before->spec);
  if (!schedule && !previous) return begin_iteration(status, wall);
  // A run that this draft has started has no tasks yet.
  const state::Ref<Service> stored = draft.base().service(job.id);
  if (!has_run_in_progress(draft, job.id) && stored &&
      stored->job_status->iteration == status.iteration)
    status.is_idle = true;
  if (!schedule || !previous || schedule->crons != previous->crons ||
      schedule->zone != previous->zone)
    status.handled.clear();
}

Status start_run_now(state::Draft& draft, ServiceId id, WallTime wall) {
  const state::Ref<Service> before = draft.service(id);
  if (!before) return not_found("service " + id.to_string() + " not found");
  const std::string& name = before->spec.name;
  if (!before->job_status) {
    return precondition("service " + name +
                        " is not a job; to replace its tasks, use `service "
                        "update --force`");
  }
  if (before->stopped_by != StoppedBy::kNobody)
    return precondition("job " + name +
                        " is stopped; run `stack start`, or wait for the stack's release");
  const state::Ref<Service> stored = draft.base().service(id);
  const bool is_running =
      has_run_in_progress(draft, id) ||
      (stored && stored->job_status->iteration != before->job_status->iteration);
  const auto schedule = schedule_of(before->spec);
  if (is_running && !(schedule && schedule->concurrency == Concurrency::kReplace))
    return precondition("job " + name + " is still running; see `service ps " + name +
                        "`, and try again");
  Service after = *before;
  after.is_skipped = false;
  begin_iteration(*after.job_status, wall);
  draft.put(std::move(after));
  return {};
}

}  // namespace es::orchestrator
