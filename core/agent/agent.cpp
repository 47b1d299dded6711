#include "core/agent/agent.h"

#include <algorithm>

#include "core/agent/container.h"
#include "core/agent/local_restart.h"
#include "core/model/restart_policy.h"
#include "core/wire/codec.h"

namespace es::agent {

namespace {

// Returns true if an earlier container of the task may have left files or anonymous volumes.
bool may_have_remains(const LocalTask& local) {
  return (local.container == ContainerPhase::kNone && local.is_restored) ||
         is_interrupted(local.status) ||
         (local.status.restarts.local_count > 0 && !is_terminal(local.status.state));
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

}  // namespace

void Agent::restore(Instant now, WallTime wall, std::vector<TaskRecord> records,
                    const std::vector<ports::AdoptedContainer>& containers) {
  for (TaskRecord& record : records) {
    LocalTask& local = tasks_[record.task.id];
    local.task = std::move(record.task);
    specs_.share(local.task);
    local.volumes = named_volumes(local.task, node_);
    local.devices.named = devices_of(*local.task.spec);
    if (!is_terminal(record.status.state)) local.devices.fingerprint = record.device_fingerprint;
    local.status = std::move(record.status);
    local.is_stopped_by_shutdown = local.status.message == kStoppedByShutdown;
    // What made it fail may have been repaired.
    if (wants_to_run(local.task)) local.status.restarts.failure_streak = 0;
    // Probes that succeed are not saved. The log tells whether the task has become healthy.
    if (!is_terminal(local.status.state) && !is_unhealthy(local.status) &&
        !is_interrupted(local.status))
      local.status.container.health = HealthState::kHealthy;
    local.container =
        is_terminal(local.status.state) ? ContainerPhase::kExited : ContainerPhase::kNone;
    local.is_restored = local.container == ContainerPhase::kNone;
  }
  for (const ports::AdoptedContainer& found : containers) {
    const auto known = tasks_.find(found.task);
    if (known == tasks_.end()) {  // its record was never written, or was being removed
      if (const auto* started = std::get_if<ports::ContainerStarted>(&found.last))
        terminating_[found.task].unclaimed = *started;
      else
        container_event(wall, found.task, found.last);
      continue;
    }
    // An end was already reported. A container that still runs must be stopped.
    if (is_terminal(known->second.status.state) &&
        !std::holds_alternative<ports::ContainerStarted>(found.last))
      continue;
    known->second.container = ContainerPhase::kStarting;
    known->second.is_adopted = true;
    container_event(wall, found.task, found.last);
  }
  offline_.at = now + kOfflineDelay;
}

void Agent::restore_network(Instant now, std::vector<NetworkRecord> records) {
  if (records.empty()) return;
  network_.restore(std::move(records));
  const bool has_containers = std::ranges::any_of(
      tasks_, [](const auto& task) { return owns_process(task.second.container); });
  offline_.network_at = now + (has_containers ? kOfflineNetworkDelay : kOfflineDelay);
  if (has_containers) effects_.emplace_back(network_.restored_for_dns());
}

void Agent::session_opened(uint64_t session) {
  session_ = session;
  assignment_sequence_ = 0;
  reports_.sequence = 0;
  has_complete_set_ = false;
  drop_partial_set();
  volumes_.mark_unreported();
  images_.mark_unreported();
  devices_.session_opened();
  for (auto& [id, local] : tasks_) {
    local.reported = local.is_restored;
    local.report_sequence = 0;
  }
}

void Agent::session_closed() {
  session_ = 0;
  drop_partial_set();
  network_.save_all(effects_);  // the next daemon may find no leader
}

// A task that has ended according to the log must not run again, even if this node lost its own
// record of the end in a power failure. What is left of it here is stopped, and it keeps the logged
// status.
void Agent::adopt_terminal_status(LocalTask& local, const TaskStatus& logged) {
  if (!is_terminal(logged.state) || is_terminal(local.status.state)) return;
  local.logged_terminal_status = logged;
  local.task.desired_state = std::max(local.task.desired_state, TaskState::kShutdown);
}

// Accepts or rejects a new task. The desired state of a known task may have changed.
void Agent::accept(WallTime wall, const Task& task) {
  if (const auto known = tasks_.find(task.id); known != tasks_.end()) {
    LocalTask& local = known->second;
    const TaskState before = local.task.desired_state;
    // Until the leader has decided about a disconnected task, its container stays as it is.
    local.task.connectivity = task.connectivity;
    local.task.waits_for = task.waits_for;
    if (!task.may_resume()) local.task.desired_state = task.desired_state;
    adopt_terminal_status(local, task.status);
    if (has_ended_in_reboot(local, task.status)) recover_from_reboot(wall, local);
    local.task.status = task.status;
    adopt_earlier_run(wall, local);
    adopt_running_status(wall, local);
    reconcile(wall, local);
    if (task.may_resume()) local.mark_unreported();
    // If there are no managers after a boot, the saved desired state decides.
    if (local.task.desired_state != before) save(local);
    return;
  }
  const std::optional<std::string> rejection =
      wants_to_run(task) || task.may_resume() ? admission_error(task) : std::nullopt;
  LocalTask& local = tasks_[task.id];
  local.task = task;
  specs_.share(local.task);
  if (task.may_resume()) local.task.desired_state = TaskState::kReady;
  local.volumes = named_volumes(task, node_);
  local.devices.named = devices_of(*task.spec);
  local.status = task.status;
  const auto found = terminating_.extract(task.id);
  if (found && found.mapped().unclaimed) {
    local.is_adopted = true;
    on_started(wall, local, *found.mapped().unclaimed);
    save(local);
  } else if (found) {  // forgotten, and assigned again before its container has ended
    local.container = ContainerPhase::kStopping;
  } else if (is_terminal(task.status.state)) {
    local.container = ContainerPhase::kGone;
  } else if (rejection) {
    update_status(wall, local, TaskState::kRejected, kRejectedByAdmission, *rejection);
    log_decision("task rejected by this node", task, *rejection);
  } else {
    if (has_ended_in_reboot(local, task.status))
      recover_from_reboot(wall, local);
    else if (task.status.state < TaskState::kAccepted)
      update_status(wall, local, TaskState::kAccepted, "accepted");
    reconcile(wall, local);
  }
}

// The task has not failed, so its restart policy does not apply. It keeps its node, its addresses
// and its anonymous volumes.
void Agent::recover_from_reboot(WallTime wall, LocalTask& local) {
  if (!runs_once(local.task)) {
    if (local.is_restored || !is_interrupted(local.status)) interrupt(wall, local, "restarting");
    return;
  }
  local.container = ContainerPhase::kExited;  // its files may still exist
  // Its processes may, too, if the runtime has lost its own records of them
  effects_.push_back(StopContainer{local.task.id});
  local.status.container.pid = 0;
  update_status(wall, local, TaskState::kFailed, "started", "task: ended when the node restarted");
  save(local);
}

// Takes the next step towards the desired state.
void Agent::reconcile(WallTime wall, LocalTask& local) {
  if (is_terminal(local.status.state)) return;
  if (!wants_to_run(local.task)) {
    request_stop(wall, local);
    return;
  }
  switch (local.container) {
    case ContainerPhase::kNone:
      if (is_shutting_down()) break;
      local.container = ContainerPhase::kPreparing;
      local.is_stopped_by_shutdown = false;
      if (is_interrupted(local.status)) local.status.message = "restarting";
      update_status(wall, local, TaskState::kPreparing, "preparing");
      save(local);
      effects_.push_back(MountImage{local.task.id, local.task.spec->container.image,
                                    local.task.spec->container.login});
      break;
    case ContainerPhase::kPrepared:
      if (!is_desired_to_work(local.task) || is_shutting_down()) break;
      if (local.task.may_resume() && !offline_.is_active) break;  // it may have been replaced
      if (auto dependency = dependency_to_wait_for(local))
        update_status(wall, local, local.status.state, std::move(*dependency));
      else if (auto wait = volume_to_wait_for(local))
        update_status(wall, local, local.status.state, std::move(*wait));
      else if (auto device = device_to_wait_for(local))
        update_status(wall, local, local.status.state, std::move(*device));
      else
        start(wall, local);
      break;
    case ContainerPhase::kRunning:  // an earlier daemon may have begun to stop it
      if (is_unhealthy(local.status)) request_stop(wall, local);
      break;
    default:
      break;
  }
}

void Agent::request_stop(WallTime wall, LocalTask& local) {
  switch (local.container) {
    case ContainerPhase::kPreparing:  // prepared() continues
      effects_.push_back(CancelImagePull{local.task.id});
      return;
    case ContainerPhase::kStopping:
      return;
    case ContainerPhase::kStarting:
    case ContainerPhase::kRunning:
      return stop_container(local);
    case ContainerPhase::kPrepared:
      prepared_.erase(local.task.id);
      local.container = ContainerPhase::kExited;
      break;
    case ContainerPhase::kNone:  // anonymous volumes outlast a reboot
      local.container = may_have_remains(local) ? ContainerPhase::kExited : ContainerPhase::kGone;
      break;
    case ContainerPhase::kExited:
    case ContainerPhase::kGone:
      break;
  }
  update_status(wall, local, TaskState::kShutdown, "shutdown");
  save(local);
}

void Agent::stop_container(LocalTask& local) {
  local.container = ContainerPhase::kStopping;
  health_.stop(local.task.id);
  effects_.push_back(StopContainer{local.task.id});
}

void Agent::preparing(Instant now, TaskId id, const std::string& message) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end() || known->second.container != ContainerPhase::kPreparing) return;
  LocalTask& local = known->second;
  if (message != local.status.message || local.preparation.due() != kNever)
    local.preparation.set(now, message);
}

void Agent::prepared(WallTime wall, TaskId id, Result<Prepared> outcome) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end() || known->second.container != ContainerPhase::kPreparing) {
    // The task was forgotten in the meantime, or a start that an earlier daemon requested has
    // succeeded. In the second case, the prepared files are in use.
    if (known == tasks_.end() || !owns_process(known->second.container)) unmount_image(id);
    return;
  }
  LocalTask& local = known->second;
  if (!outcome.ok()) {
    local.container = ContainerPhase::kExited;
    if (!wants_to_run(local.task)) return request_stop(wall, local);
    update_status(wall, local, TaskState::kRejected, "preparing", outcome.error().message);
    save(local);
    return;
  }
  local.container = ContainerPhase::kPrepared;
  prepared_.insert_or_assign(id, std::move(outcome).value());
  update_status(wall, local, TaskState::kReady, "prepared");
  reconcile(wall, local);
}

void Agent::start(WallTime wall, LocalTask& local) {
  const auto prepared = prepared_.find(local.task.id);
  ES_ASSERT(prepared != prepared_.end());
  auto config = make_container_config(local.task, prepared->second.image, prepared->second.rootfs,
                                      node_, files_);
  prepared_.erase(prepared);
  if (is_interrupted(local.status))  // its message may say that it waits
    update_status(wall, local, TaskState::kRunning, "restarting");
  update_status(wall, local, TaskState::kStarting, "starting");
  if (!config.ok()) {
    local.container = ContainerPhase::kExited;
    update_status(wall, local, TaskState::kFailed, "starting", config.error().message);
    save(local);
    return;
  }
  local.container = ContainerPhase::kStarting;
  if (!is_interrupted(local.status)) {  // otherwise, it would count as serving from now on
    local.status.container.health =
        config->health_check ? HealthState::kStarting : HealthState::kHealthy;
  }
  give_devices(local, *config);
  effects_.push_back(StartContainer{std::move(config).value()});
}

// The task is no longer assigned to this node, so nothing of it may stay here.
void Agent::forget(TaskId id) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end()) return;
  LocalTask& local = known->second;
  const bool stops =
      local.container == ContainerPhase::kRunning || local.container == ContainerPhase::kStarting;
  if (stops) effects_.push_back(StopContainer{id});
  if (local.container == ContainerPhase::kPreparing) effects_.push_back(CancelImagePull{id});
  // A container that is being prepared, started or stopped is removed when its event finds no task:
  // see prepared() and container_event().
  if (local.container == ContainerPhase::kExited ||
      (!owns_process(local.container) && may_have_remains(local)))
    effects_.push_back(RemoveContainer{id});
  if (local.container == ContainerPhase::kExited || local.container == ContainerPhase::kPrepared)
    unmount_image(id);
  if (stops || local.container == ContainerPhase::kStopping) {
    // Its reservation is free only when its processes have ended. A daemon that starts in the
    // meantime must know this, too.
    terminating_[id] = {local.task.spec->resources.reservations, local.volumes};
    terminating_[id].devices = local.devices.named;
    local.task.desired_state = std::max(local.task.desired_state, TaskState::kShutdown);
    save(local);
  } else {
    effects_.push_back(SaveTask{id, std::nullopt});
  }
  prepared_.erase(id);
  health_.forget(id);
  const ServiceId service = local.task.service_id;
  tasks_.erase(known);
  specs_.release(service);
}

void Agent::stop_unclaimed(const std::set<TaskId>& except) {
  for (auto& [id, container] : terminating_) {
    if (!except.contains(id) && std::exchange(container.unclaimed, std::nullopt))
      effects_.push_back(StopContainer{id});
  }
}

void Agent::unmount_image(TaskId id) { effects_.emplace_back(UnmountImage{id}); }

void Agent::stop_all(WallTime wall) {
  std::vector<TaskId> ids;
  for (auto& [id, local] : tasks_) {
    local.task.desired_state = TaskState::kShutdown;
    reconcile(wall, local);
    ids.push_back(id);
  }
  for (const TaskId id : ids) forget(id);
  stop_unclaimed({});
  files_.forget_all(effects_);
  update_network(network_.forget_all());
  network_.save_all(effects_);
}

// The observed state never goes back; the message may change within a state.
void Agent::update_status(WallTime wall, LocalTask& local, TaskState state, std::string message,
                          std::string err) {
  if (local.logged_terminal_status && is_terminal(state)) {
    local.status = *local.logged_terminal_status;
    local.reported = true;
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
  local.mark_unreported();
}

void Agent::save(const LocalTask& local) {
  const TaskRecord record{local.task, local.status, local.devices.fingerprint};
  effects_.push_back(SaveTask{local.task.id, wire::encode(record)});
  network_.save_all(effects_);
}

void Agent::log_decision(Literal message, const Task& task, std::string_view reason) {
  const LogFields fields{
      {"service", task.service_name}, {"slot", task.slot}, {"task", task.id}, {"reason", reason}};
  effects_.emplace_back(LogRecord{LogLevel::kInfo, "agent", message, fields});
}

}  // namespace es::agent
