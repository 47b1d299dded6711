#include "core/agent/task_controller.h"

#include <algorithm>
#include <utility>

#include "core/agent/container.h"
#include "core/agent/local_dependencies.h"
#include "core/agent/local_restart.h"
#include "core/agent/observed_status.h"
#include "core/agent/shared_network.h"
#include "core/agent/task_devices.h"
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

// Names a volume, or a directory that would tie the task, which a start would create. Only a leader
// knows whether it has held data: its disk may be absent, or it may have moved while this node could
// not save that the task has stopped.
std::optional<std::string> missing_data_of(const NodeVolumes& volumes, const LocalTask& local) {
  for (const std::string& volume : local.volumes) {
    if (volumes.is_listed() && volumes.find_volume(volume) == nullptr) return "volume " + volume;
  }
  if (local.task.slot == 0 || has_shared_binds(*local.task.spec)) return std::nullopt;
  for (const BindSource& source : local.bind_sources) {
    const HostPath* const found = find_path(volumes.paths().found(), source.path);
    if (source.is_written && found != nullptr && found->kind == HostPathKind::kMissing &&
        !is_created_again(*local.task.spec, found))
      return source.path;
  }
  return std::nullopt;
}

}  // namespace

void TaskController::reconcile(WallTime wall, LocalTask& local) {
  if (is_terminal(local.status.state)) return;
  if (!wants_to_run(local.task)) {
    request_stop(wall, local);
    return;
  }
  switch (local.container) {
    case ContainerPhase::kNone:
      if (shutdown_ != ShutdownPhase::kNone) break;
      local.container = ContainerPhase::kPreparing;
      local.status.wait = {};
      local.status.reason = TaskReason::kNone;
      if (is_interrupted(local.status)) local.status.message = "restarting";
      update_status(wall, local, TaskState::kPreparing, "preparing");
      save(local);
      effects_.push_back(MountImage{
          local.task.id, local.task.spec->container.image, local.task.spec->container.login,
          file_images_of(local.task.spec->container),
          local.task.is_unpacked ? ports::LayerForm::kUnpacked : ports::LayerForm::kAny});
      break;
    case ContainerPhase::kPrepared:
      if (!is_desired_to_work(local.task) || shutdown_ != ShutdownPhase::kNone) break;
      if (local.task.may_resume() && !is_offline_) break;  // it may have been replaced
      start_or_wait(wall, local);
      break;
    case ContainerPhase::kRunning:  // an earlier daemon may have begun to stop it
      if (is_stopped_as_unhealthy(local.task, local.status) || local.is_stopped_by_shutdown)
        request_stop(wall, local);
      break;
    default:
      break;
  }
}

void TaskController::start_or_wait(WallTime wall, LocalTask& local) {
  TaskWait wait = is_offline_ ? local_dependency_to_wait_for(local.task, tasks_.assigned)
                              : *local.task.waits_for;
  std::optional<std::string> message;
  volumes_.add_kept_volumes(local);
  local.address.is_waiting = false;
  if (wait.empty() || local.ignores_dependencies) wait = wait_for_network_owner(tasks_, local.task);
  if (!wait.empty())
    message = wait.message();
  else if ((message = wait_for_data(local)))
    wait = {WaitKind::kData};
  else if ((message = wait_for_devices(devices_, tasks_, local)))
    wait = {WaitKind::kDevice};
  else if (!waits_for_address(floating_, local))
    return start(wall, local);
  local.address.is_waiting = !message;
  if (!message) message = "waiting for the floating address";
  update_status(wall, local, local.status.state, std::move(*message));
  local.status.wait = std::move(wait);
}

// Returns the status message of a prepared task that cannot open its data yet.
std::optional<std::string> TaskController::wait_for_data(const LocalTask& local) const {
  if (volumes_.is_isolated() && volumes_.is_only_shared_writer(local))
    return "waiting until this node hears another one, because that may write to the same storage";
  for (const std::string& volume : local.volumes) {
    if (auto obstacle = volumes_.obstacle_to_open(volume, local.volumes)) return obstacle;
    // With start-first, and among replicas, the other task is not stopping when this one starts.
    if (tasks_.has_open(volume, true))
      return "waiting until the previous task has closed volume " + volume;
  }
  if (const VolumeSummary* const anonymous = volumes_.absent_volume_of(local))
    return "waiting for an anonymous volume, which is missing; is its disk connected? If it is "
           "lost, run `edgeswarm volume rm " +
           anonymous->name + "` on this node";
  if (const BindSource* const lost = volumes_.paths().lost_source(local))
    return "waiting for " + lost->path + ", which is missing; is its disk connected?";
  if (is_offline() && !volumes_.assignments()) {
    if (const auto missing = missing_data_of(volumes_, local))
      return "waiting for a leader, because this node does not have " + *missing;
  }
  return std::nullopt;
}

void TaskController::preparing(Instant now, TaskId id, const std::string& message) {
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end() || known->second.container != ContainerPhase::kPreparing)
    return;
  LocalTask& local = known->second;
  if (message != local.status.message || local.preparation.due() != kNever)
    local.preparation.set(now, message);
}

void TaskController::prepared(WallTime wall, TaskId id, Result<Prepared> outcome) {
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end() || known->second.container != ContainerPhase::kPreparing) {
    // The task was forgotten in the meantime, or a start that an earlier daemon requested has
    // succeeded. In the second case, the prepared files are in use.
    if (known == tasks_.assigned.end() || !owns_process(known->second.container)) unmount_image(id);
    return;
  }
  LocalTask& local = known->second;
  if (!outcome.ok()) {
    local.container = ContainerPhase::kExited;
    if (!wants_to_run(local.task)) return request_stop(wall, local);
    update_status(wall, local, TaskState::kRejected, "preparing", outcome.error().message);
    if (outcome.error().code == Errc::kUnavailable)
      local.status.wait = TaskWait{WaitKind::kRegistry};
    save(local);
    return;
  }
  local.container = ContainerPhase::kPrepared;
  prepared_.insert_or_assign(id, std::move(outcome).value());
  update_status(wall, local, TaskState::kReady, "prepared");
  reconcile(wall, local);
}

void TaskController::start(WallTime wall, LocalTask& local) {
  const auto prepared = prepared_.find(local.task.id);
  ES_ASSERT(prepared != prepared_.end());
  auto config = make_container_config(local.task, prepared->second.image, prepared->second.rootfs,
                                      node_, files_, volumes_.paths().ties(local));
  if (config.ok()) add_file_images(local.task, prepared->second.file_roots, *config);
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
  local.address = {.ip_at_start = floating_.held_ip};
  // The check would say nothing about an earlier container of the task.
  config->checks_data = local.task.checks_data && !is_interrupted(local.status) &&
                        local.status.restarts.local_count == 0;
  if (!is_interrupted(local.status)) {  // otherwise, it would count as serving from now on
    local.status.container.health =
        config->health_check ? HealthState::kStarting : HealthState::kHealthy;
  }
  local.status.container.has_kept_volumes = has_kept_volumes(local.task, *config);
  config->recreated_host_paths = config->settings.created_host_paths;
  for (const BindSource& source : local.bind_sources) {
    if (volumes_.paths().may_create(local, source)) continue;
    std::erase_if(config->settings.created_host_paths,
                  [&](const std::string& one) { return normalized_path(one) == source.path; });
  }
  resolve_device_paths(devices_.inventory(), *config);
  if (!local.devices.named.empty() && !runs_once(local.task)) {
    local.devices.fingerprint = devices_.fingerprint(local.devices.named);
    save(local);  // the devices may change while no daemon runs
  }
  if (const LocalTask* const owner = find_network_owner(tasks_, local.task)) {
    config->network_owner = owner->task.id;
    local.network_owner = {owner->task.id, owner->status.container.pid};
    save(local);  // The owner may end while no daemon runs.
  }
  if (std::exchange(local.is_stopped_by_shutdown, false)) save(local);
  effects_.push_back(StartContainer{std::move(config).value()});
}

void TaskController::container_event(WallTime wall, TaskId id, const ports::ContainerEvent& event) {
  if (!std::holds_alternative<ports::ContainerStarted>(event)) stopping_owners_.erase(id);
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end()) {
    if (const auto* started = std::get_if<ports::ContainerStarted>(&event)) {
      // No record says what it reserves. The leader may still assign its task before the container
      // has ended.
      if (auto& unclaimed = tasks_.terminating[id].unclaimed)
        unclaimed = *started;
      else
        effects_.push_back(StopContainer{id});
    } else {
      if (tasks_.terminating.erase(id) > 0) effects_.push_back(SaveTask{id, std::nullopt});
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
    if (interrupt_for_shutdown(wall, local) || follow_network_owner(wall, local)) return;
    update_status(wall, local, TaskState::kFailed, "starting", failed->reason);
    save(local);
  } else {
    on_exited(wall, local, std::get<ports::ContainerExited>(event));
  }
}

void TaskController::on_started(WallTime wall, LocalTask& local,
                                const ports::ContainerStarted& container) {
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
    local.status.reason = TaskReason::kNone;
    local.mark_unreported();
  }
  local.status.container.container_id = local.task.id.to_string();
  local.status.container.pid = container.pid;
  local.status.container.storage = container.storage;
  local.status.container.has_health_check = container.health_check.has_value();
  if (container.health_check) {
    if (local.container == ContainerPhase::kRunning)
      health_.watch(local.task.id, *container.health_check, has_advisory_health(local.task));
    update_status(wall, local, TaskState::kStarting, "waiting for the health check");
    adopt_running_status(wall, local);
  } else {
    update_status(wall, local, TaskState::kRunning, "started");
  }
  reconcile(wall, local);
}

// The log may say that the task was healthy under an earlier daemon. The leader then ignores
// reports of earlier states, so the task is running, and only its health tells whether it serves.
void TaskController::adopt_running_status(WallTime wall, LocalTask& local) {
  const TaskStatus& logged = local.task.status;
  if (logged.state != TaskState::kRunning || !container_runs(local.status)) return;
  const Health* health = health_.find(local.task.id);
  if (health != nullptr && health->state == HealthState::kStarting && !is_serving(logged) &&
      !is_unhealthy(local.status))
    local.status.container.health = HealthState::kStarting;
  if (local.status.state == TaskState::kStarting)
    update_status(wall, local, TaskState::kRunning, "started");
}

void TaskController::probed(Instant now, WallTime wall, TaskId id, Probe probe) {
  const std::optional<HealthState> state = health_.record_probe(now, id, std::move(probe));
  if (!state) return;
  effects_.emplace_back(AnnounceHealth{id, *state});
  LocalTask& local = tasks_.assigned.at(id);
  if (std::exchange(local.status.container.health, *state) != *state) local.mark_unreported();
  if (state == HealthState::kHealthy)
    return update_status(wall, local, TaskState::kRunning, "started");
  const std::string output = last_output(*health_.find(id));
  if (has_advisory_health(local.task))
    return update_status(wall, local, local.status.state, "its health check fails" + output);
  const int64_t failures = health_.find(id)->failing_streak;
  log_decision("stopping an unhealthy task", local.task,
               "consecutive failures of its health check: " + std::to_string(failures));
  // The task gets no new connections from now on. It fails only when its processes have ended,
  // because it holds its slot and its reservations until then.
  update_status(wall, local, local.status.state, "stopping the unhealthy container" + output);
  save(local);
  request_stop(wall, local);
}

// Whatever ends a container while the board shuts down, it says nothing about the task.
bool TaskController::interrupt_for_shutdown(WallTime wall, LocalTask& local) {
  if (!local.is_stopped_by_shutdown && shutdown_ != ShutdownPhase::kStopping) return false;
  if (!wants_to_run(local.task) || runs_once(local.task)) return false;
  health_.forget(local.task.id);
  interrupt(wall, local, "stopped because the node shuts down");
  local.status.reason = TaskReason::kNodeShutdown;
  local.is_stopped_by_shutdown = true;
  save(local);
  return true;
}

void TaskController::request_restart(TaskId id) {
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end() || !owns_process(known->second.container)) return;
  LocalTask& local = known->second;
  local.is_restart_requested = true;
  // The API sends no signal to an owner, because its guests must end first.
  const bool is_owner = std::ranges::any_of(tasks_.assigned, [&](const auto& one) {
    const TaskSpec& other = *one.second.task.spec;
    return is_guest(other) && network_owner_of(other) == local.task.service_name;
  });
  if (is_owner && local.container != ContainerPhase::kStopping) stop_container(local);
}

void TaskController::stop_for_restart(TaskId id, const std::string& reason) {
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end() || !owns_process(known->second.container) ||
      known->second.container == ContainerPhase::kStopping)
    return;
  LocalTask& local = known->second;
  local.is_restart_requested = true;
  local.eviction_reason = reason;
  log_decision("stopping a task", local.task, reason);
  stop_container(local);
}

void TaskController::evict(TaskId id, const std::string& reason, bool is_for_memory) {
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end() || !owns_process(known->second.container)) return;
  known->second.eviction_reason = reason;
  known->second.is_evicted_for_memory = is_for_memory;
  log_decision("evicting a task", known->second.task, reason);
  effects_.emplace_back(KillContainer{id});
}

void TaskController::on_exited(WallTime wall, LocalTask& local,
                               const ports::ContainerExited& exit) {
  health_.stop(local.task.id);
  // The fence says nothing about the program, so the restart policy does not apply.
  const bool is_fenced = exit.has_passed_deadline && local.eviction_reason.empty();
  if (is_fenced)
    local.eviction_reason = "it was ended, because another node might have replaced it";
  const bool is_restart = std::exchange(local.is_restart_requested, false) || is_fenced;
  const bool was_stopped =
      std::exchange(local.container, ContainerPhase::kExited) == ContainerPhase::kStopping;
  // The reason for the end was already reported, and this is only how it was stopped
  if (is_terminal(local.status.state)) return;
  if (interrupt_for_shutdown(wall, local)) return;
  // A job that has ended by itself has a result of its own.
  const bool has_result = is_restart || (is_of_job(local.task) && !was_stopped);
  if (!has_result && (follow_network_owner(wall, local) || restart_for_address(wall, local)))
    return;
  record_exit(wall, local, exit, was_stopped, is_restart);
  local.eviction_reason = {};
  save(local);
}

// Returns true if the container has ended because of its owner. That is no failure of the task, so its
// restart policy does not apply. Only a job fails, because it may have done a part of its work.
bool TaskController::follow_network_owner(WallTime wall, LocalTask& local) {
  if (!wants_to_run(local.task) || local.is_stopped_by_shutdown) return false;
  if (!has_lost_network_owner(tasks_, local)) return false;
  const std::string reason =
      "the network of service " + std::string(network_owner_of(*local.task.spec)) + " has ended";
  if (is_of_job(local.task)) {
    local.status.container.pid = 0;
    update_status(wall, local, TaskState::kFailed, "started", "task: " + reason);
  } else {
    prepare_restart(local, "restarting a task", reason);
    interrupt(wall, local, "restarting");
  }
  local.eviction_reason = {};
  save(local);
  return true;
}

Instant TaskController::supervise_address(Instant now, LocalTask& local) {
  if (shutdown_ == ShutdownPhase::kNone && has_missed_address(floating_, local)) {
    local.address.is_restarting = true;
    stop_container(local);
  }
  return limit_address_wait(now, floating_, local);
}

// Returns true if supervise_address() has ended the container. That is no failure of the task.
bool TaskController::restart_for_address(WallTime wall, LocalTask& local) {
  if (!local.address.is_restarting || !wants_to_run(local.task)) return false;
  prepare_restart(local, "restarting a task", "the floating address has come after its start");
  interrupt(wall, local, "restarting");
  local.eviction_reason = {};
  save(local);
  return true;
}

void TaskController::supervise_guests() {
  for (auto& [id, local] : tasks_.assigned) {
    if (owns_process(local.container) && local.container != ContainerPhase::kStopping &&
        has_lost_network_owner(tasks_, local))
      stop_container(local);
  }
  for (const TaskId id : std::exchange(stopping_owners_, {})) stop_after_guests(id);
}

void TaskController::stop_owners_now() {
  for (const auto& [id, local] : tasks_.assigned) {
    if (stopping_owners_.contains(local.network_owner.task))
      effects_.emplace_back(KillContainer{id});
  }
  for (const auto& [id, container] : tasks_.terminating) {
    if (stopping_owners_.contains(container.network_owner))
      effects_.emplace_back(KillContainer{id});
  }
  for (const TaskId id : std::exchange(stopping_owners_, {})) effects_.push_back(StopContainer{id});
}

// A VPN that stops takes down its tunnel and its firewall, and would leave its guests the plain route.
void TaskController::stop_after_guests(TaskId id) {
  if (has_running_guest(tasks_, id))
    stopping_owners_.insert(id);
  else
    effects_.push_back(StopContainer{id});
}

Instant TaskController::supervise_devices(Instant now, WallTime wall, LocalTask& local) {
  const DeviceActions actions = follow_devices(now, devices_, local);
  if (actions.stops) stop_container(local);
  if (actions.kills) effects_.emplace_back(KillContainer{local.task.id});
  if (actions.restarts) {
    prepare_restart(local, "restarting a task", "one of its devices was removed or has changed");
    interrupt(wall, local, "restarting");
    save(local);
  }
  return actions.next_at;
}

void TaskController::prepare_restart(const LocalTask& local, Literal message,
                                     std::string_view reason) {
  log_decision(message, local.task, reason);
  health_.forget(local.task.id);
  unmount_image(local.task.id);
}

void TaskController::set_shutdown(ShutdownPhase phase) {
  shutdown_ = phase;
  if (phase != ShutdownPhase::kStopping) return;
  stop_unclaimed({});
  for (auto& [id, local] : tasks_.assigned) {
    if (!owns_process(local.container) || local.container == ContainerPhase::kStopping) continue;
    local.is_stopped_by_shutdown = true;
    save(local);
    stop_container(local);
  }
}

void TaskController::request_stop(WallTime wall, LocalTask& local) {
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

void TaskController::stop_container(LocalTask& local) {
  local.container = ContainerPhase::kStopping;
  health_.stop(local.task.id);
  stop_after_guests(local.task.id);
}

void TaskController::forget(TaskId id) {
  const auto known = tasks_.assigned.find(id);
  if (known == tasks_.assigned.end()) return;
  LocalTask& local = known->second;
  const bool stops =
      local.container == ContainerPhase::kRunning || local.container == ContainerPhase::kStarting;
  if (stops) stop_after_guests(id);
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
    tasks_.terminating[id] = {local.task.spec->resources.reservations, local.volumes};
    tasks_.terminating[id].devices = local.devices.named;
    tasks_.terminating[id].network_owner = local.network_owner.task;
    local.task.desired_state = std::max(local.task.desired_state, TaskState::kShutdown);
    save(local);
  } else {
    effects_.push_back(SaveTask{id, std::nullopt});
  }
  prepared_.erase(id);
  health_.forget(id);
  const ServiceId service = local.task.service_id;
  tasks_.assigned.erase(known);
  specs_.release(service);
}

void TaskController::forget_all_except(const std::set<TaskId>& assigned) {
  std::vector<TaskId> unassigned;
  for (const auto& [id, local] : tasks_.assigned) {
    if (!assigned.contains(id)) unassigned.push_back(id);
  }
  for (const TaskId id : unassigned) forget(id);
  stop_unclaimed(assigned);
}

void TaskController::stop_unclaimed(const std::set<TaskId>& except) {
  for (auto& [id, container] : tasks_.terminating) {
    if (!except.contains(id) && std::exchange(container.unclaimed, std::nullopt))
      effects_.push_back(StopContainer{id});
  }
}

void TaskController::save(const LocalTask& local) {
  TaskRecord record{local.task, local.status, local.devices.fingerprint, local.network_owner};
  // The runtime shows a container's exit to each new daemon, until another container has started.
  if (local.is_stopped_by_shutdown && !is_terminal(local.status.state))
    record.status.reason = TaskReason::kNodeShutdown;
  effects_.push_back(SaveTask{local.task.id, wire::encode(record)});
  network_.save_all(effects_);
}

void TaskController::log_decision(Literal message, const Task& task, std::string_view reason) {
  const LogFields fields{
      {"service", task.service_name}, {"slot", task.slot}, {"task", task.id}, {"reason", reason}};
  effects_.emplace_back(LogRecord{LogLevel::kInfo, "agent", message, fields});
}

}  // namespace es::agent
