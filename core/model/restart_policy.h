#pragma once
// The rules of the restart policy. The leader applies them, and so does a node without a leader.

#include <algorithm>
#include <cstdint>

#include "core/base/backoff.h"
#include "core/model/task.h"

namespace es {

// The bounds of the backoff. Each restart is written to the cards of its node and of all managers;
// at the upper bound, a crash loop causes 720 of them in a day.
constexpr Duration kMinRestartDelay = seconds(1);
constexpr Duration kMaxRestartBackoff = minutes(2);
// A container that has run for this long ends a crash loop. Above kMaxRestartBackoff, so that no
// task that fails again and again restarts more often than at that bound.
constexpr Duration kStableRunTime = minutes(3);
// At most this many restarts are counted within a window, which bounds the memory of a slot. A
// higher max_attempts has the same effect as this number.
constexpr size_t kMaxCountedRestarts = 1'000;

inline bool is_of_job(const Task& task) { return task.job_iteration.has_value(); }

inline bool restarts_if_interrupted(const Task& task) {
  return !is_of_job(task) && task.spec->container.labels.contains(kRestartInterruptedLabel);
}

// Returns true if the task must not start again after a reboot: it may have completed.
inline bool runs_once(const Task& task) {
  return is_of_job(task) || (task.spec->restart.condition == RestartCondition::kNone &&
                             !restarts_if_interrupted(task));
}

// Returns true if the restart condition covers a task that is in `state`.
inline bool condition_allows_restart(const RestartPolicy& policy, TaskState state, bool is_job) {
  if (policy.condition == RestartCondition::kNone) return false;
  // A job that has completed must not run again.
  return state != TaskState::kComplete || (policy.condition == RestartCondition::kAny && !is_job);
}

// Returns true if the task may end, and has ended with exit code 0.
inline bool has_done_its_work(const Task& task) {
  return task.status.state == TaskState::kComplete &&
         !condition_allows_restart(task.spec->restart, task.status.state, is_of_job(task));
}

// Returns true if `docker restart` has ended the task. It gets a successor, whatever its restart
// policy says.
inline bool was_restart_requested(const TaskStatus& status) {
  return status.state == TaskState::kShutdown && status.reason == TaskReason::kRestartRequested;
}

// Returns true if the task has failed because of its node or the network, and not by its own fault.
inline bool has_failed_in_outage(const TaskStatus& status) {
  using enum TaskReason;
  return status.reason == kAdmission || status.reason == kEvicted ||
         status.reason == kNodeShutdown || status.wait->kind == WaitKind::kRegistry;
}

// Returns true if the program has not ended by itself.
inline bool was_interrupted(const TaskStatus& status) {
  return has_failed_in_outage(status) || !is_terminal(status.state) ||
         status.state == TaskState::kShutdown || status.state == TaskState::kOrphaned;
}

// The Restarts::failure_streak of whatever follows a container that ended with `status`. An exit
// code of 0 is no failure: some services do their work once per restart delay.
inline uint64_t next_failure_streak(const TaskStatus& status) {
  if (status.reason == TaskReason::kAdmission) return status.restarts.failure_streak;
  const bool has_failed =
      status.state == TaskState::kFailed || status.state == TaskState::kRejected;
  return has_failed ? status.restarts.failure_streak + 1 : 0;
}

// The policy's delay after the first failure. It doubles with each further one, from at least
// kMinRestartDelay up to kMaxRestartBackoff, unless it is longer anyway.
inline Duration restart_delay(const RestartPolicy& policy, uint64_t failure_streak) {
  const Duration delay = policy.delay.value_or(kDefaultRestartDelay);
  if (failure_streak <= 1 || delay >= kMaxRestartBackoff) return delay;
  Backoff backoff(std::clamp(delay * 2, kMinRestartDelay, kMaxRestartBackoff), kMaxRestartBackoff);
  for (uint64_t i = 2; i < failure_streak && backoff.peek() < kMaxRestartBackoff; ++i)
    backoff.next();
  return backoff.peek();
}

// How long a task with the desired state `ready` and this observed `status` waits. A reboot of its
// node has reset the failure streak, and so ends the backoff.
inline Duration remaining_start_delay(const Task& task, const TaskStatus& status) {
  if (status.restarts.failure_streak > 0) return task.start_delay;
  return std::min(task.start_delay,
                  std::max(restart_delay(task.spec->restart, 0), kMinRestartDelay));
}

}  // namespace es
