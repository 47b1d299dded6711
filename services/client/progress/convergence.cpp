#include "services/client/progress/convergence.h"

#include <algorithm>

#include "core/model/health.h"
#include "core/model/task_settings.h"
#include "services/client/console/document.h"

namespace es::client {

namespace {

constexpr Duration kDefaultMonitorPeriod = seconds(5);  // the default of --update-monitor
// How long a stall must last to be final. Must exceed the time that the leader needs to create or
// replace tasks.
constexpr Duration kStallTimeout = seconds(5);
// How long a task may find no node, in addition to the stop grace period: an old task may still
// hold its port or its memory.
constexpr Duration kPendingTimeout = seconds(10);
constexpr Duration kDefaultStopGracePeriod = seconds(10);
// After this many ends in one slot, a service counts as unable to start.
constexpr uint64_t kMaxEndsPerSlot = 3;

Duration monitor_of(const Json& service) {
  const int64_t ns = number_at(service, "/Spec/UpdateConfig/Monitor");
  return ns > 0 ? Duration{ns} : kDefaultMonitorPeriod;
}

// Returns the reason if an update has paused, or "".
std::string pause_reason(const Json& service) {
  const std::string state = text_at(service, "/UpdateStatus/State");
  const std::string message = text_at(service, "/UpdateStatus/Message");
  if (state == "paused") return "service update paused: " + message;
  if (state == "rollback_paused") return "service rollback paused: " + message;
  return {};
}

// An automatic rollback discards the previous specification, and every later request sets one. So
// this is false after `service rollback`, and for a rollback before the last request.
bool has_rolled_back_by_itself(const Json& service) {
  return text_at(service, "/UpdateStatus/State").starts_with("rollback_") &&
         !service.contains("PreviousSpec");
}

Duration pending_timeout_of(const Json& service) {
  const Json& grace = value_at(service, "/Spec/TaskTemplate/ContainerSpec/StopGracePeriod");
  return kPendingTimeout +
         (grace.is_number() ? Duration{grace.get<int64_t>()} : kDefaultStopGracePeriod);
}

// A global service has no task that could say which devices are missing.
void add_devices_to_reason(const Json& service, TaskProgress& progress) {
  if (!progress.slots.empty() || progress.stall_reason.empty()) return;
  for (const std::string label : {kDevicesLabel, kSharedDevicesLabel}) {
    const std::string pointer = "/Spec/TaskTemplate/ContainerSpec/Labels/" + label;
    const std::string devices = text_at(service, pointer.c_str());
    if (!devices.empty()) progress.stall_reason += " and has " + devices;
  }
}

void fail_step(Convergence::Step& step, std::string error) {
  step.outcome = Convergence::Outcome::kFailure;
  step.error = std::move(error);
}

}  // namespace

void Convergence::check_stall(const TaskProgress& progress, Instant now, Step& step) {
  if (progress.stall_reason.empty()) return stalled_since_.reset();
  if (!stalled_since_) stalled_since_ = now;
  if (now - *stalled_since_ < kStallTimeout) return;
  if (progress.has_failed) {
    fail_step(step, progress.stall_reason);
  } else {
    step.outcome = Outcome::kConverged;
    step.lines.push_back({"verify", progress.stall_reason, 0, false});
  }
}

void Convergence::check_slots(const Json& service, const TaskProgress& progress, Instant now,
                              Step& step) {
  // A job with a limit of attempts fails when it has used them.
  const bool has_limit =
      progress.is_job && number_at(service, "/Spec/TaskTemplate/RestartPolicy/MaxAttempts") > 0;
  const SlotProgress* pending = nullptr;
  for (const SlotProgress& slot : progress.slots) {
    uint64_t& old_count = old_end_counts_.emplace(slot.key, slot.end_count).first->second;
    old_count = std::min(old_count, slot.end_count);
    if (slot.is_pending)
      pending = &slot;
    else if (!has_limit && !slot.cause.empty() && slot.end_count >= kMaxEndsPerSlot &&
             slot.end_count > old_count)
      fail_step(step, slot.cause);
  }
  const bool is_unhealthy = std::ranges::any_of(progress.slots, &SlotProgress::is_unhealthy);
  unhealthy_since_ = is_unhealthy ? earlier(unhealthy_since_, now) : kNever;
  if (is_unhealthy && now >= unhealthy_since_ + kUnhealthyDeployTimeout)
    fail_step(step, "it has been unhealthy for a minute, and keeps running: " + progress.summary);
  const bool is_blocked = !progress.obstacle.empty();
  if (pending == nullptr && !is_blocked) return pending_since_.reset();
  if (!pending_since_) pending_since_ = now;
  if (now - *pending_since_ >= pending_timeout_of(service))
    fail_step(step, is_blocked ? progress.obstacle : pending->cause);
}

// Pre: all tasks run.
void Convergence::verify(const Json& service, const TaskProgress& progress, Instant now,
                         Step& step) {
  if (!converged_since_) converged_since_ = now;
  const Duration left = monitor_of(service) - (now - *converged_since_);
  const std::string state = text_at(service, "/UpdateStatus/State");
  // Until the leader has ended an update, it may still roll it back.
  const bool is_updating = state == "updating" || state == "rollback_started";
  if ((left <= Duration{} && !is_updating) || progress.is_idle) {
    step.outcome = Outcome::kConverged;
    step.lines.push_back({"verify", "Service " + text_at(service, "/ID") + " converged", 0, false});
    return;
  }
  const int64_t whole_seconds = std::max<int64_t>((left.ns + seconds(1).ns - 1) / seconds(1).ns, 1);
  step.lines.push_back(
      {"verify",
       "Waiting " + std::to_string(whole_seconds) + " seconds to verify that tasks are stable...",
       0, false});
}

Convergence::Step Convergence::step(const Json& service, const Json& tasks, const Json& nodes,
                                    Instant now) {
  TaskProgress progress = measure_progress(service, tasks, nodes);
  add_devices_to_reason(service, progress);
  Step step{Outcome::kWait, std::move(progress.lines), pause_reason(service)};
  const std::string state = text_at(service, "/UpdateStatus/State");
  const std::string message = text_at(service, "/UpdateStatus/Message");
  const bool has_rolled_back = has_rolled_back_by_itself(service);
  if (failure_message_.empty() && (has_rolled_back || !step.error.empty()))
    failure_message_ = message;
  if (state.starts_with("rollback_")) step.lines.push_back({"rollback", message, 0, false});
  if (step.error.empty()) {
    check_slots(service, progress, now, step);
    if (!progress.is_converged) {
      if (converged_since_) step.lines.push_back({"verify", "Detected task failure", 0, false});
      converged_since_.reset();
      check_stall(progress, now, step);
    } else if (progress.is_job) {
      step.outcome = Outcome::kConverged;
      step.lines.push_back({"job complete", "", 0, false});
    } else {
      stalled_since_.reset();
      if (!has_rolled_back) verify(service, progress, now, step);
    }
    if (!has_rolled_back || (state == "rollback_started" && step.outcome == Outcome::kWait))
      return step;
    step.error = "the update was rolled back";
  }
  step.outcome = Outcome::kFailure;
  step.has_update_failed = true;
  return step;
}

// Without the task that the message names, the newest one that has a cause is the best guess.
std::string Convergence::update_cause(const Json& tasks, const Json& nodes) const {
  std::string newest_cause;
  WallTime newest;
  for (const Json& task : tasks) {
    std::string cause = cause_of(task, nodes);
    if (cause.empty()) continue;
    if (failure_message_.ends_with(" " + text_at(task, "/ID"))) return cause;
    if (time_at(task, "/CreatedAt") < newest) continue;
    newest = time_at(task, "/CreatedAt");
    newest_cause = std::move(cause);
  }
  return newest_cause;
}

}  // namespace es::client
