#include "core/agent/observed_status.h"

#include <algorithm>
#include <utility>

#include "core/agent/local_restart.h"

namespace es::agent {

void update_status(WallTime wall, LocalTask& local, TaskState state, std::string message,
                   std::string err, TaskReason reason) {
  if (local.logged_terminal_status && is_terminal(state)) {
    local.status = *local.logged_terminal_status;
    local.reported = true;
    local.is_restored = false;  // The leader of a restored cluster may not know of this end.
    return;
  }
  if (state < local.status.state) return;
  // A restarted daemon may see the same state again. Keep its original time.
  if (state == local.status.state && message == local.status.message && err == local.status.err)
    return;
  local.status.state = state;
  local.status.timestamp = wall;
  local.status.message = std::move(message);
  local.status.err = std::move(err);
  local.status.reason = reason;
  local.status.wait = {};
  local.mark_unreported();
}

void record_exit(WallTime wall, LocalTask& local, const ports::ContainerExited& exit,
                 bool was_stopped, bool is_restart) {
  local.status.container.exit_code = exit.exit_code;
  local.status.container.oom_killed = exit.oom_killed;
  local.status.container.is_data_unchanged = exit.is_data_unchanged;
  local.status.container.pid = 0;
  const std::string code = "non-zero exit (" + std::to_string(exit.exit_code) + ")";
  if (is_restart && wants_to_run(local.task)) {
    update_status(
        wall, local, TaskState::kShutdown,
        local.eviction_reason.empty() ? "a client requested a restart" : local.eviction_reason, {},
        TaskReason::kRestartRequested);
  } else if (is_stopped_as_unhealthy(local.task, local.status)) {  // even after a rollback
    const std::string& message = local.status.message;  // it ends with the output of the check
    update_status(
        wall, local, TaskState::kFailed, "started",
        "task: unhealthy container" + message.substr(std::min(message.find(':'), message.size())));
  } else if (!wants_to_run(local.task)) {
    update_status(wall, local, TaskState::kShutdown, "shutdown");
  } else if (!local.eviction_reason.empty() && exit.exit_code != 0) {
    update_status(
        wall, local, TaskState::kFailed, "started", "task: evicted: " + local.eviction_reason,
        local.is_evicted_for_memory ? TaskReason::kNodeMemory : TaskReason::kNodePressure);
  } else if (local.is_stopped_by_shutdown) {
    update_status(wall, local, TaskState::kFailed, "started", "task: ended when the node shut down",
                  TaskReason::kNodeShutdown);
  } else if (was_stopped) {
    // Forgotten, and assigned again before it ended; exit code 0 is no success here
    update_status(wall, local, TaskState::kFailed, "started",
                  "task: stopped by the node, which had no record of it");
  } else if (exit.oom_killed && exit.exit_code != 0) {
    const int64_t limit = local.task.spec->resources.limits.memory_bytes;
    const bool is_board_short = limit == 0 || exit.stayed_within_limit;
    const std::string cause =
        is_board_short ? "the board had none left" : "limit " + std::to_string(limit) + " bytes";
    update_status(wall, local, TaskState::kFailed, "started",
                  "task: out of memory (" + cause + "): " + code,
                  is_board_short ? TaskReason::kNodeMemory : TaskReason::kNone);
  } else if (exit.exit_code != 0) {
    update_status(wall, local, TaskState::kFailed, "started", "task: " + code);
  } else {
    update_status(wall, local, TaskState::kComplete, "finished");
  }
}

// A task that has ended according to the log must not run again, even if this node lost its own
// record of the end in a power failure. What is left of it here is stopped, and it keeps the logged
// status.
void adopt_terminal_status(LocalTask& local, const TaskStatus& logged) {
  if (!is_terminal(logged.state) || is_terminal(local.status.state)) return;
  local.logged_terminal_status = logged;
  local.task.desired_state = std::max(local.task.desired_state, TaskState::kShutdown);
}

// The record of a task may predate its container. After a reboot without a leader, such a task
// goes through the early states again. A leader that has seen it run ignores those, and would
// regard it as serving for as long as it waits.
void adopt_earlier_run(WallTime wall, LocalTask& local) {
  const TaskStatus& logged = local.task.status;
  if (logged.state != TaskState::kRunning && !container_runs(logged)) return;
  if (local.status.state >= TaskState::kRunning || local.is_adopted || !wants_to_run(local.task))
    return;
  const ContainerPhase phase = local.container;
  if (phase == ContainerPhase::kRunning || phase == ContainerPhase::kStopping) return;
  interrupt(wall, local, "restarting");
  local.container = phase;  // the restart that has begun goes on
}

}  // namespace es::agent
