#include "core/agent/local_restart.h"

#include <algorithm>
#include <utility>

#include "core/model/restart_policy.h"

namespace es::agent {
namespace {

bool has_window(const RestartPolicy& policy) {
  return policy.max_attempts > 0 && policy.window.value_or(Duration{}).ns > 0;
}

// Other tasks that are only to be ready wait for a predecessor, which may run on another node.
bool is_successor(const Task& task) {
  return task.desired_state == TaskState::kReady && task.start_delay.ns > 0;
}

bool policy_allows_restart(Instant ended_at, const LocalTask& local) {
  if (was_restart_requested(local.status) ||
      (restarts_if_interrupted(local.task) && is_node_pressure(local.status.reason)))
    return true;
  const RestartPolicy& policy = local.task.spec->restart;
  if (!condition_allows_restart(policy, local.status.state, is_of_job(local.task))) return false;
  if (policy.max_attempts == 0) return true;
  if (!has_window(policy))
    return local.task.attempt + local.status.restarts.local_count < policy.max_attempts;
  const auto recent = std::ranges::count_if(
      local.restarted_at, [&](Instant at) { return at + *policy.window > ended_at; });
  return static_cast<uint64_t>(recent) <
         std::min<uint64_t>(policy.max_attempts, kMaxCountedRestarts);
}

}  // namespace

Instant next_local_start(Instant now, LocalTask& local) {
  const Task& task = local.task;
  const bool is_shut_down =
      local.status.state == TaskState::kShutdown && !was_restart_requested(local.status);
  const bool has_ended = is_terminal(local.status.state) && !owns_process(local.container) &&
                         !is_shut_down && !is_terminal(task.status.state) &&
                         (is_desired_to_work(task) || is_successor(task));
  const bool waits = local.container == ContainerPhase::kPrepared && is_successor(task);
  if (!has_ended && !waits) {
    local.waiting_since = kNever;
    return kNever;
  }
  local.waiting_since = earlier(local.waiting_since, now);
  if (waits) return local.waiting_since + remaining_start_delay(task, local.status);
  if (!policy_allows_restart(local.waiting_since, local)) return kNever;
  // Without a leader, no write to its log slows a loop down.
  return local.waiting_since +
         std::max(restart_delay(task.spec->restart, next_failure_streak(local.status)),
                  local.status.restarts.local_count > 0 ? kMinRestartDelay : Duration{});
}

void count_local_restart(Instant now, WallTime wall, LocalTask& local) {
  TaskStatus& status = local.status;
  status.restarts = {next_failure_streak(status), status.restarts.local_count + 1, status.err};
  if (has_window(local.task.spec->restart)) {
    if (local.restarted_at.size() == kMaxCountedRestarts)
      local.restarted_at.erase(local.restarted_at.begin());
    local.restarted_at.push_back(now);
  }
  const bool has_run =
      !status.container.container_id.empty() || local.task.status.state == TaskState::kRunning;
  interrupt(wall, local, "restarting");
  if (!has_run) status.state = TaskState::kAccepted;
}

void interrupt(WallTime wall, LocalTask& local, std::string message) {
  TaskStatus& status = local.status;
  status.timestamp = wall;
  status.state = TaskState::kRunning;
  status.message = std::move(message);
  status.err.clear();
  status.reason = TaskReason::kNone;
  status.wait = {};
  status.container = {.container_id = std::move(status.container.container_id),
                      .health = HealthState::kStarting,
                      .storage = status.container.storage};
  local.container = ContainerPhase::kNone;
  local.waiting_since = kNever;
  local.is_adopted = false;
  local.mark_unreported();
}

Instant reset_stable_streak(Instant now, LocalTask& local) {
  if (local.container != ContainerPhase::kRunning || local.status.restarts.failure_streak == 0)
    return local.stable_at = kNever;
  local.stable_at = earlier(local.stable_at, now + kStableRunTime);
  if (now < local.stable_at) return local.stable_at;
  local.status.restarts.failure_streak = 0;
  local.mark_unreported();
  return local.stable_at = kNever;
}

}  // namespace es::agent
