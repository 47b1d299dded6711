// Agent: what it does by itself as time passes, above all without a leader and when its board shuts
// down.
#include <algorithm>

#include "core/agent/agent.h"
#include "core/agent/local_dependencies.h"
#include "core/agent/local_restart.h"
#include "core/model/restart_policy.h"

namespace es::agent {

Instant Agent::tick(Instant now, WallTime wall) {
  if (session_ == 0) offline_.at = earlier(offline_.at, now + kOfflineDelay);
  // A leader is about to send the tasks that must run. If it does not, its session ends.
  if (!awaits_complete_set()) {
    offline_.is_active = now >= offline_.at;
    if (now >= offline_.network_at) apply_saved_network();
  }
  Instant next = earlier(advance_shutdown(now), devices_.advance(now, tasks_, effects_));
  bool has_work_offline = false;
  for (auto& [id, local] : tasks_) {
    next = earlier(next, supervise_devices(now, wall, local));
    next = earlier(next, reset_stable_streak(now, local));
    if (auto text = local.preparation.take(now);
        text && local.container == ContainerPhase::kPreparing)
      update_status(wall, local, TaskState::kPreparing, std::move(*text));
    next = earlier(next, local.preparation.due());
    const Instant start_at = next_local_start(now, local);
    has_work_offline = has_work_offline || !local.task.addresses.empty() ||
                       local.container != ContainerPhase::kRunning;
    if (awaits_complete_set() || is_shutting_down()) continue;
    if (offline_.is_active && now < start_at) next = earlier(next, start_at);
    if (offline_.is_active) supervise_offline(now, wall, local, now >= start_at);
    // It may have waited for a volume, for a device, or for the end of a shutdown.
    if (local.container == ContainerPhase::kPrepared ||
        (local.container == ContainerPhase::kNone && !local.is_restored))
      reconcile(wall, local);
  }
  update_endpoints();

  const auto is_open = [this](const std::string& name) { return has_open(name, false); };
  next = std::min({next, volumes_.tick(now, is_open, effects_), health_.tick(now, effects_),
                   network_.save_if_due(now, effects_), images_.advance(now, tasks_, effects_)});
  if (awaits_complete_set()) return next;
  return std::min(
      {next, offline_.network_at, has_work_offline && !offline_.is_active ? offline_.at : kNever});
}

void Agent::supervise_offline(Instant now, WallTime wall, LocalTask& local, bool is_start_due) {
  Task& task = local.task;
  if (local.container == ContainerPhase::kNone && local.is_restored) {
    // Do not run a task again that may have completed: nobody here can tell.
    if (runs_once(task)) return;
    apply_saved_network();
    if (has_ended_in_reboot(local, task.status)) interrupt(wall, local, "restarting");
    return reconcile(wall, local);
  }
  if (!is_start_due && !has_only_stopped_predecessors(local)) return;
  if (is_terminal(local.status.state)) {
    if (admission_error(task)) return;
    log_decision("restarting a task without a leader", task,
                 local.status.err.empty() ? "it completed" : local.status.err);
    health_.forget(task.id);
    unmount_image(task.id);
    count_local_restart(now, wall, local);
  }
  task.desired_state = is_of_job(task) ? TaskState::kComplete : TaskState::kRunning;
  if (local.container == ContainerPhase::kPrepared) save(local);  // otherwise, reconcile() does
  apply_saved_network();
  reconcile(wall, local);
}

// The leader was lost in an update, after it had told this node to stop the slot's old task.
bool Agent::has_only_stopped_predecessors(const LocalTask& local) const {
  const Task& task = local.task;
  if (local.container != ContainerPhase::kPrepared || task.desired_state != TaskState::kReady ||
      task.start_delay.ns > 0)
    return false;
  bool has_one = false;
  for (const auto& [id, other] : tasks_) {
    if (id == task.id || other.task.service_id != task.service_id || other.task.slot != task.slot)
      continue;
    if (!is_terminal(other.status.state) || owns_process(other.container)) return false;
    // One whose end the leader knew is history, and says nothing about the slot's last task.
    has_one = has_one || (!other.reported && other.task.desired_state == TaskState::kShutdown &&
                          !is_terminal(other.task.status.state) &&
                          !other.status.container.container_id.empty());
  }
  return has_one;
}

void Agent::set_shutting_down(Instant now, bool is_requested) {
  shutdown_.is_stopping = false;
  shutdown_.stop_at = !is_requested ? kNever : session_ != 0 ? now + kMaxDrainTime : now;
}

bool Agent::is_shut_down() const {
  return shutdown_.is_stopping && terminating_.empty() &&
         std::ranges::none_of(tasks_,
                              [](const auto& one) { return owns_process(one.second.container); });
}

// The leader shuts the tasks down in the same entry that takes them out of all balancers.
Instant Agent::advance_shutdown(Instant now) {
  if (!is_shutting_down()) return kNever;
  const bool is_drained = std::ranges::none_of(tasks_, [](const auto& one) {
    const LocalTask& local = one.second;
    return local.container == ContainerPhase::kRunning && !local.task.may_resume();
  });
  if (is_drained) shutdown_.stop_at = earlier(shutdown_.stop_at, now + kDrainDelay);
  if (now < shutdown_.stop_at) return shutdown_.stop_at;
  shutdown_.is_stopping = true;
  stop_unclaimed({});
  for (auto& [id, local] : tasks_) {
    if (!owns_process(local.container) || local.container == ContainerPhase::kStopping) continue;
    local.is_stopped_by_shutdown = true;
    stop_container(local);
  }
  return kNever;
}

bool Agent::gets_traffic(TaskId id, bool according_to_leader) const {
  if (is_shutting_down()) return false;
  const auto known = tasks_.find(id);
  if (known == tasks_.end()) return according_to_leader;
  const LocalTask& local = known->second;
  if (!offline_.is_active && !local.task.may_resume()) return according_to_leader;
  if (local.container != ContainerPhase::kRunning) return false;
  // The saved state of an adopted container does not say whether it has passed its health check.
  return is_serving(local.status) || (local.is_adopted && according_to_leader);
}

void Agent::update_network(std::optional<UpdateNetwork> update) {
  if (!update) return;
  endpoints_.correct(*update, [this](TaskId id, bool told) { return gets_traffic(id, told); });
  effects_.push_back(std::move(*update));
}

void Agent::update_endpoints() {
  // Until then, the kernel has the rules of the earlier daemon. They must change if a task ends.
  if (offline_.network_at != kNever && (offline_.is_active || is_shutting_down()) &&
      std::ranges::any_of(tasks_, [this](const auto& one) {
        return one.second.is_adopted && (is_shutting_down() || !owns_process(one.second.container));
      }))
    apply_saved_network();
  auto update =
      endpoints_.take_changes([this](TaskId id, bool told) { return gets_traffic(id, told); });
  if (update) effects_.push_back(std::move(*update));
}

void Agent::apply_saved_network() {
  offline_.network_at = kNever;
  update_network(network_.take_restored());
}

// A container that was found without a record may have any volume open.
bool Agent::has_open(const std::string& volume, bool only_if_stopping) const {
  const auto mounts = [&](const std::vector<std::string>& names) {
    return std::ranges::count(names, volume) > 0;
  };
  return std::ranges::any_of(
             terminating_,
             [&](const auto& one) { return !one.second.volumes || mounts(*one.second.volumes); }) ||
         std::ranges::any_of(tasks_, [&](const auto& one) {
           const LocalTask& local = one.second;
           return mounts(local.volumes) &&
                  (only_if_stopping ? local.container == ContainerPhase::kStopping
                                    : owns_process(local.container));
         });
}

std::optional<std::string> Agent::dependency_to_wait_for(const LocalTask& local) const {
  if (offline_.is_active) return local_dependency_to_wait_for(local.task, tasks_);
  if (local.task.waits_for.empty()) return std::nullopt;
  return local.task.waits_for;
}

// With start-first, and among replicas, the other task is not stopping when this one starts.
std::optional<std::string> Agent::volume_to_wait_for(const LocalTask& local) const {
  for (const std::string& volume : local.volumes) {
    if (volumes_.is_released(volume)) return "waiting until volume " + volume + " is set aside";
    if (volumes_.is_in_transit(volume)) return "waiting for the move of volume " + volume;
    if (has_open(volume, true))
      return "waiting until the previous task has closed volume " + volume;
  }
  return std::nullopt;
}

}  // namespace es::agent
