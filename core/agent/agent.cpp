#include "core/agent/agent.h"

#include <algorithm>

#include "core/agent/container.h"
#include "core/base/planted_bug.h"
#include "core/wire/codec.h"

namespace es::agent {

namespace {

// A process ends when its board loses power. A task that ran before and is not here any more has
// failed, and the leader follows the service's restart policy. A state that was stored earlier,
// here or in the tables, is not an observation of the present.
bool has_ended_unseen(const LocalTask& local, const TaskStatus& logged) {
  if (local.container != Container::kNone || !wants_to_run(local.task)) return false;
  const bool has_run = local.status.state >= TaskState::kRunning || container_runs(logged);
  return has_run && !is_terminal(logged.state);
}

bool may_start(const Task& task) {
  return task.desired_state == TaskState::kRunning || task.desired_state == TaskState::kComplete;
}

}  // namespace

void Agent::restore(Instant now, WallTime wall, std::vector<TaskRecord> records,
                    const std::vector<ports::AdoptedContainer>& containers) {
  for (TaskRecord& record : records) {
    LocalTask& local = tasks_[record.task.id];
    local.task = std::move(record.task);
    specs_.share(local.task);
    local.status = std::move(record.status);
    // Probes that succeed are not saved. The log tells whether the task has become healthy.
    if (!is_terminal(local.status.state) && !is_unhealthy(local.status))
      local.status.container.health = HealthState::kHealthy;
    local.container = is_terminal(local.status.state) ? Container::kExited : Container::kNone;
    local.of_earlier_run = local.container == Container::kNone;
  }
  for (const ports::AdoptedContainer& found : containers) {
    const auto known = tasks_.find(found.task);
    if (known == tasks_.end()) {  // its record was never written, or was being removed
      container_event(wall, found.task, found.last);
      continue;
    }
    // An end was already reported. A container that still runs must be stopped.
    if (is_terminal(known->second.status.state) &&
        !std::holds_alternative<ports::ContainerStarted>(found.last))
      continue;
    known->second.container = Container::kStarting;
    container_event(wall, found.task, found.last);
  }
  for (const auto& [id, local] : tasks_) {
    if (local.container == Container::kNone) offline_start_ = now + kOfflineStartDelay;
  }
}

void Agent::restore_network(Instant now, std::vector<FactRecord> records) {
  if (records.empty()) return;
  facts_.restore(std::move(records));
  const bool has_containers = std::ranges::any_of(
      tasks_, [](const auto& task) { return owns_process(task.second.container); });
  offline_recall_ = now + (has_containers ? kOfflineRecallDelay : kOfflineStartDelay);
  if (has_containers) effects_.emplace_back(facts_.recall_names());
}

void Agent::session_opened(uint64_t session) {
  session_ = session;
  assignment_sequence_ = 0;
  report_sequence_ = 0;
  has_set_ = false;
  drop_partial_set();
  for (auto& [id, local] : tasks_) {
    local.reported = local.of_earlier_run;
    local.report_sequence = 0;
  }
}

void Agent::session_closed() {
  session_ = 0;
  drop_partial_set();
  facts_.save_all(effects_);  // the next daemon may find no leader
}

// Does not run a task again that has ended according to the log, even if this node lost its own
// record of the end in a power failure. The rest of the task here ends, and the log's status
// remains.
void Agent::learn_end(LocalTask& local, const TaskStatus& logged) {
  if (!is_terminal(logged.state) || is_terminal(local.status.state)) return;
  local.logged_end = logged;
  local.task.desired_state = std::max(local.task.desired_state, TaskState::kShutdown);
}

// Accepts or refuses a new task. The desired state of a known task may have changed.
void Agent::accept(WallTime wall, const Task& task) {
  if (const auto known = tasks_.find(task.id); known != tasks_.end()) {
    LocalTask& local = known->second;
    const TaskState before = std::exchange(local.task.desired_state, task.desired_state);
    learn_end(local, task.status);
    if (has_ended_unseen(local, task.status)) fail_unseen(wall, local);
    local.task.status = task.status;
    catch_up(wall, local);
    follow(wall, local);
    // If there are no managers after a boot, the last order counts, to run or to stop.
    if (local.task.desired_state != before) save(local);
    return;
  }
  const std::optional<std::string> refusal =
      wants_to_run(task) ? admission_refusal(task) : std::nullopt;
  LocalTask& local = tasks_[task.id];
  local.task = task;
  specs_.share(local.task);
  local.status = task.status;
  // Forgotten, and assigned again before its container has ended: its end will be reported
  if (ending_.erase(task.id) > 0) {
    local.container = Container::kStopping;
  } else if (is_terminal(task.status.state)) {
    local.container = Container::kGone;
  } else if (refusal) {
    observe(wall, local, TaskState::kRejected, "rejected", *refusal);
  } else {
    if (has_ended_unseen(local, task.status))
      fail_unseen(wall, local);
    else if (task.status.state < TaskState::kAccepted)
      observe(wall, local, TaskState::kAccepted, "accepted");
    follow(wall, local);
  }
}

void Agent::fail_unseen(WallTime wall, LocalTask& local) {
  local.container = Container::kExited;  // its files may still exist
  // Its processes may, too, if the runtime has lost its own records of them
  effects_.push_back(StopContainer{local.task.id});
  local.status.container.pid = 0;
  observe(wall, local, TaskState::kFailed, "started", "task: ended when the node restarted");
  save(local);
}

// Takes the next step towards the desired state.
void Agent::follow(WallTime wall, LocalTask& local) {
  if (is_terminal(local.status.state)) return;
  if (!wants_to_run(local.task)) {
    want_stopped(wall, local);
    return;
  }
  switch (local.container) {
    case Container::kNone:
      local.container = Container::kPreparing;
      observe(wall, local, TaskState::kPreparing, "preparing");
      save(local);
      effects_.push_back(MountImage{local.task.id, local.task.spec->container.image,
                                    local.task.spec->container.login});
      break;
    case Container::kPrepared:
      if (may_start(local.task)) start(wall, local);
      break;
    case Container::kRunning:  // an earlier daemon may have begun to stop it
      if (is_unhealthy(local.status)) want_stopped(wall, local);
      break;
    default:
      break;
  }
}

void Agent::want_stopped(WallTime wall, LocalTask& local) {
  switch (local.container) {
    case Container::kPreparing:  // prepared() continues
      effects_.push_back(GiveUpImage{local.task.id});
      return;
    case Container::kStopping:
      return;
    case Container::kStarting:
    case Container::kRunning:
      local.container = Container::kStopping;
      health_.stop(local.task.id);
      if (!ES_PLANTED(container_orphaned)) effects_.push_back(StopContainer{local.task.id});
      return;
    case Container::kPrepared:
      prepared_.erase(local.task.id);
      local.container = Container::kExited;
      break;
    case Container::kNone:  // anonymous volumes outlast a reboot
      local.container = local.of_earlier_run ? Container::kExited : Container::kGone;
      break;
    case Container::kExited:
    case Container::kGone:
      break;
  }
  observe(wall, local, TaskState::kShutdown, "shutdown");
  save(local);
}

void Agent::prepared(WallTime wall, TaskId id, Result<Prepared> outcome) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end() || known->second.container != Container::kPreparing) {
    // The task was forgotten in the meantime, or a start that an earlier daemon requested has
    // succeeded. In the second case, the prepared files are in use.
    if (known == tasks_.end() || !owns_process(known->second.container)) release(id);
    return;
  }
  LocalTask& local = known->second;
  if (!outcome.ok()) {
    local.container = Container::kExited;
    if (!wants_to_run(local.task)) return want_stopped(wall, local);
    observe(wall, local, TaskState::kRejected, "preparing", outcome.error().message);
    save(local);
    return;
  }
  local.container = Container::kPrepared;
  prepared_.insert_or_assign(id, std::move(outcome).value());
  observe(wall, local, TaskState::kReady, "prepared");
  follow(wall, local);
}

void Agent::start(WallTime wall, LocalTask& local) {
  const auto prepared = prepared_.find(local.task.id);
  ES_ASSERT(prepared != prepared_.end());
  auto config =
      compose_container(local.task, prepared->second.image, prepared->second.rootfs, node_, files_);
  prepared_.erase(prepared);
  observe(wall, local, TaskState::kStarting, "starting");
  if (!config.ok()) {
    local.container = Container::kExited;
    observe(wall, local, TaskState::kFailed, "starting", config.error().message);
    save(local);
    return;
  }
  local.container = Container::kStarting;
  local.status.container.health =
      config->health_check ? HealthState::kStarting : HealthState::kHealthy;
  effects_.push_back(StartContainer{std::move(config).value()});
}

// The log has deleted the task or given it up, so nothing of it may stay here.
void Agent::forget(TaskId id) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end()) return;
  LocalTask& local = known->second;
  const bool stops =
      local.container == Container::kRunning || local.container == Container::kStarting;
  if (stops) effects_.push_back(StopContainer{id});
  if (local.container == Container::kPreparing) effects_.push_back(GiveUpImage{id});
  // A container that is being prepared, started or stopped is removed when its event finds no task:
  // see prepared() and container_event().
  if (local.container == Container::kExited ||
      (local.container == Container::kNone && local.of_earlier_run))
    effects_.push_back(RemoveContainer{id});
  if (local.container == Container::kExited || local.container == Container::kPrepared) release(id);
  if (stops || local.container == Container::kStopping) {
    // Its reservation is free only when its processes have ended. A daemon that starts in the
    // meantime must know this, too.
    ending_[id] = local.task.spec->resources.reservations;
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

// Gives back what the task needed.
void Agent::release(TaskId id) { effects_.emplace_back(UnmountImage{id}); }

Instant Agent::tick(Instant now, WallTime wall) {
  const Instant save_at = facts_.save(now, effects_);
  const Instant next = std::min(save_at, health_.tick(now, effects_));
  // A leader is about to send the tasks that must run. If it does not, its session ends.
  if (is_set_due()) return next;
  if (now >= std::min(offline_recall_, offline_start_)) {
    offline_recall_ = kNever;
    if (auto update = facts_.recall()) effects_.push_back(std::move(*update));
  }
  if (now >= offline_start_) {
    offline_start_ = kNever;
    for (auto& [id, local] : tasks_) {
      // Do not run a task again that may have completed: nobody here can tell.
      const bool runs_once = local.task.spec->restart.condition == RestartCondition::kNone ||
                             local.task.desired_state == TaskState::kComplete;
      if (!local.of_earlier_run || !runs_once) follow(wall, local);
    }
  }
  return std::min({offline_start_, offline_recall_, next});
}

void Agent::stop_all(WallTime wall) {
  std::vector<TaskId> ids;
  for (auto& [id, local] : tasks_) {
    local.task.desired_state = TaskState::kShutdown;
    follow(wall, local);
    ids.push_back(id);
  }
  for (const TaskId id : ids) forget(id);
  files_.forget_all(effects_);
  if (auto update = facts_.forget_all()) effects_.push_back(std::move(*update));
  facts_.save_all(effects_);
}

// The observed state never goes back; the message may change within a state.
void Agent::observe(WallTime wall, LocalTask& local, TaskState state, std::string message,
                    std::string err) {
  if (local.logged_end && is_terminal(state)) {
    local.status = *local.logged_end;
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
  local.report_again();
}

void Agent::save(const LocalTask& local) {
  effects_.push_back(SaveTask{local.task.id, wire::encode(TaskRecord{local.task, local.status})});
  facts_.save_all(effects_);
}

}  // namespace es::agent
