// Agent: what the start, the health and the end of a container mean for its task.

#include <utility>

#include "core/agent/agent.h"
#include "core/agent/local_restart.h"
#include "core/model/restart_policy.h"

namespace es::agent {

void Agent::container_event(WallTime wall, TaskId id, const ports::ContainerEvent& event) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end()) {
    if (const auto* started = std::get_if<ports::ContainerStarted>(&event)) {
      // No record says what it reserves. The leader may still assign its task before the container
      // has ended.
      if (auto& unclaimed = terminating_[id].unclaimed)
        unclaimed = *started;
      else
        effects_.push_back(StopContainer{id});
    } else {
      if (terminating_.erase(id) > 0) effects_.push_back(SaveTask{id, std::nullopt});
      effects_.push_back(RemoveContainer{id});
      unmount_image(id);
    }
    return;
  }
  LocalTask& local = known->second;
  if (local.is_restored) local.mark_unreported();  // now it is an observation
  if (const auto* container = std::get_if<ports::ContainerStarted>(&event)) {
    on_started(wall, local, *container);
  } else if (const auto* failed = std::get_if<ports::ContainerStartFailed>(&event)) {
    local.container = ContainerPhase::kExited;
    if (is_terminal(local.status.state)) return;  // as in on_exited()
    if (interrupt_for_shutdown(wall, local)) return;
    update_status(wall, local, TaskState::kFailed, "starting", failed->reason);
    save(local);
  } else {
    on_exited(wall, local, std::get<ports::ContainerExited>(event));
  }
}

void Agent::on_started(WallTime wall, LocalTask& local, const ports::ContainerStarted& container) {
  // If the task was stopped while it started, StopContainer was already sent, and the exit will
  // follow.
  const bool runs = container.pid != 0;
  if (local.container != ContainerPhase::kStopping)
    local.container = runs ? ContainerPhase::kRunning : ContainerPhase::kStarting;
  // The container was starting when its task was reported as failed.
  if (is_terminal(local.status.state)) return request_stop(wall, local);
  if (!runs) return reconcile(wall, local);
  if (is_interrupted(local.status)) {
    if (!container.health_check) local.status.container.health = HealthState::kHealthy;
    local.status.message = "waiting for the health check";
    local.mark_unreported();
  }
  local.status.container.container_id = local.task.id.to_string();
  local.status.container.pid = container.pid;
  local.status.container.storage = container.storage;
  if (container.health_check) {
    if (local.container == ContainerPhase::kRunning)
      health_.watch(local.task.id, *container.health_check);
    update_status(wall, local, TaskState::kStarting, "waiting for the health check");
    adopt_running_status(wall, local);
  } else {
    update_status(wall, local, TaskState::kRunning, "started");
  }
  reconcile(wall, local);
}

// The log may say that the task was healthy under an earlier daemon. The leader then ignores
// reports of earlier states, so the task is running, and only its health tells whether it serves.
void Agent::adopt_running_status(WallTime wall, LocalTask& local) {
  const TaskStatus& logged = local.task.status;
  if (logged.state != TaskState::kRunning || !container_runs(local.status)) return;
  const Health* health = health_.find(local.task.id);
  if (health != nullptr && health->state == HealthState::kStarting && !is_serving(logged) &&
      !is_unhealthy(local.status))
    local.status.container.health = HealthState::kStarting;
  if (local.status.state == TaskState::kStarting)
    update_status(wall, local, TaskState::kRunning, "started");
}

void Agent::probed(Instant now, WallTime wall, TaskId id, Probe probe) {
  const std::optional<HealthState> state = health_.record_probe(now, id, std::move(probe));
  if (!state) return;
  effects_.emplace_back(AnnounceHealth{id, *state});
  LocalTask& local = tasks_.at(id);
  if (std::exchange(local.status.container.health, *state) != *state) local.mark_unreported();
  if (state == HealthState::kHealthy)
    return update_status(wall, local, TaskState::kRunning, "started");
  const int64_t failures = health_.find(id)->failing_streak;
  log_decision("stopping an unhealthy task", local.task,
               "consecutive failures of its health check: " + std::to_string(failures));
  // The task gets no new connections from now on. It fails only when its processes have ended,
  // because it holds its slot and its reservations until then.
  update_status(wall, local, local.status.state, "stopping the unhealthy container");
  save(local);
  request_stop(wall, local);
}

// Whatever ends a container while the board shuts down, it says nothing about the task.
bool Agent::interrupt_for_shutdown(WallTime wall, LocalTask& local) {
  if (!local.is_stopped_by_shutdown && !shutdown_.is_stopping) return false;
  if (!wants_to_run(local.task) || runs_once(local.task)) return false;
  health_.forget(local.task.id);
  interrupt(wall, local, kStoppedByShutdown);
  save(local);  // a daemon that starts before the reboot finds the exit, too
  return true;
}

void Agent::request_restart(TaskId id) {
  const auto known = tasks_.find(id);
  if (known != tasks_.end() && owns_process(known->second.container))
    known->second.is_restart_requested = true;
}

void Agent::on_exited(WallTime wall, LocalTask& local, const ports::ContainerExited& exit) {
  health_.stop(local.task.id);
  const bool is_restart = std::exchange(local.is_restart_requested, false);
  const bool was_stopped =
      std::exchange(local.container, ContainerPhase::kExited) == ContainerPhase::kStopping;
  // The reason for the end was already reported, and this is only how it was stopped
  if (is_terminal(local.status.state)) return;
  if (interrupt_for_shutdown(wall, local)) return;
  local.status.container.exit_code = exit.exit_code;
  local.status.container.oom_killed = exit.oom_killed;
  local.status.container.pid = 0;
  const std::string code = "non-zero exit (" + std::to_string(exit.exit_code) + ")";
  if (is_restart && wants_to_run(local.task)) {
    update_status(wall, local, TaskState::kShutdown, kRestartRequested);
  } else if (is_unhealthy(local.status)) {  // even if a rollback has shut it down meanwhile
    update_status(wall, local, TaskState::kFailed, "started", "task: unhealthy container");
  } else if (!wants_to_run(local.task)) {
    update_status(wall, local, TaskState::kShutdown, "shutdown");
  } else if (local.is_stopped_by_shutdown) {
    update_status(wall, local, TaskState::kFailed, "started",
                  "task: ended when the node shut down");
  } else if (was_stopped) {
    // Forgotten, and assigned again before it ended; exit code 0 is no success here
    update_status(wall, local, TaskState::kFailed, "started",
                  "task: stopped by the node, which had no record of it");
  } else if (exit.oom_killed && exit.exit_code != 0) {
    const int64_t limit = local.task.spec->resources.limits.memory_bytes;
    const std::string of = limit == 0 ? "" : " (limit " + std::to_string(limit) + " bytes)";
    update_status(wall, local, TaskState::kFailed, "started",
                  "task: out of memory" + of + ": " + code);
  } else if (exit.exit_code != 0) {
    update_status(wall, local, TaskState::kFailed, "started", "task: " + code);
  } else {
    update_status(wall, local, TaskState::kComplete, "finished");
  }
  save(local);
}

}  // namespace es::agent
