#include "core/agent/agent.h"

#include <algorithm>
#include <functional>

#include "core/agent/local_dependencies.h"
#include "core/agent/local_restart.h"
#include "core/agent/observed_status.h"
#include "core/model/restart_policy.h"
#include "core/model/task_volumes.h"

namespace es::agent {

void Agent::restore(Instant now, WallTime wall, std::vector<TaskRecord> records,
                    const std::vector<ports::AdoptedContainer>& containers) {
  admission_.restore(wall, std::move(records), containers);
  for (auto& [id, local] : controller_.tasks().assigned) volumes_.add_kept_volumes(local);
  offline_at_ = now + kOfflineDelay;
}

void Agent::restore_network(Instant now, std::vector<NetworkRecord> records) {
  if (records.empty()) return;
  network_.restore(std::move(records));
  const bool has_containers = std::ranges::any_of(
      tasks(), [](const auto& task) { return owns_process(task.second.container); });
  saved_network_at_ = now + (has_containers ? kOfflineNetworkDelay : kOfflineDelay);
  if (has_containers) effects_.emplace_back(network_.restored_for_dns());
}

void Agent::session_opened(uint64_t session) {
  reset_session(session);
  reporter_.session_opened(controller_.tasks().assigned);
  volumes_.mark_unreported();
  images_.mark_unreported();
  devices_.session_opened();
}

void Agent::session_closed() {
  reset_session(0);
  network_.save_all(effects_);  // the next daemon may find no leader
}

void Agent::cluster_restored(Instant now) {
  if (controller_.is_offline()) return;
  offline_at_ = now + kOfflineDelayAfterRestore;
  // A task that an old leader has just assigned must not start, because its slot may have other data.
  for (auto& [id, local] : controller_.tasks().assigned) {
    if (local.container == ContainerPhase::kPreparing ||
        local.container == ContainerPhase::kPrepared)
      local.task.connectivity = Connectivity::kDisconnected;
  }
}

void Agent::reset_session(uint64_t session) {
  receiver_.reset(session);
  network_.drop_partial_set();
  files_.drop_partial_set();
  controller_.specs().prune();
}

bool Agent::assign(WallTime wall, const wire::Assignments& assignments) {
  if (assignments.session != receiver_.session()) return true;  // of an older session
  if (!receiver_.receive(assignments)) return false;
  // Removals first, because new tasks may need the resources that they free.
  for (const TaskId id : assignments.removed) controller_.forget(id);
  if (assignments.volumes) volumes_.set_assignments(*assignments.volumes);
  if (assignments.images) images_.set_retention(*assignments.images, effects_);
  if (assignments.devices) devices_.set_requested(assignments.devices->names);
  update_network(network_.apply(assignments));
  files_.apply(assignments, effects_);
  if (assignments.complete && !collect_set(wall, assignments)) return false;
  if (!assignments.complete) {
    for (const Task& task : assignments.put) admission_.accept(wall, task);
  }
  std::set<FileId> of_held_tasks;
  for (const auto& [id, local] : tasks()) {
    if (!local.task.is_held || !wants_to_run(local.task)) continue;
    for (const FileUse& use : files_of(local.task.spec->container)) of_held_tasks.insert(use.id);
  }
  files_.prune(of_held_tasks, effects_);
  return true;
}

bool Agent::collect_set(WallTime wall, const wire::Assignments& part) {
  if (!receiver_.collect(part, controller_.specs())) return false;
  if (part.more && !receiver_.is_full()) return true;
  if (!part.more) {
    offline_at_ = saved_network_at_ = kNever;
    controller_.set_offline(false);
    controller_.forget_all_except(receiver_.complete_set());
  }
  for (const Task& task : receiver_.take_tasks()) admission_.accept(wall, task);
  if (!part.more) controller_.specs().prune();
  return true;
}

std::optional<wire::StatusReport> Agent::take_report(Instant now, const IsUnsaved& is_unsaved) {
  if (receiver_.session() == 0) return std::nullopt;
  auto report = reporter_.take(
      now, controller_.tasks().assigned, is_unsaved,
      volumes_.has_unreported() || images_.has_unreported() || devices_.has_unreported());
  if (!report) return std::nullopt;
  report->session = receiver_.session();
  // The leader keeps the record of a missing volume while a task may still create it.
  for (const auto& [id, status] : report->observations) {
    const LocalTask& local = tasks().at(id);
    if (is_terminal(status.state) && (mounts_data(*local.task.spec) || !local.volumes.empty()))
      volumes_.mark_unreported();
  }
  report->inventory = volumes_.take_inventory(now);
  report->images = images_.take_inventory(report->sequence);
  report->devices = devices_.take_inventory();
  return report;
}

void Agent::acknowledged(const wire::StatusAck& ack) {
  if (ack.session != receiver_.session()) return;
  images_.acknowledged(ack.sequence);
  StatusReporter::acknowledged(ack.sequence, controller_.tasks().assigned);
}

void Agent::stop_all(WallTime wall) {
  for (auto& [id, local] : controller_.tasks().assigned) {
    local.task.desired_state = TaskState::kShutdown;
    controller_.reconcile(wall, local);
  }
  controller_.forget_all_except({});
  controller_.stop_owners_now();
  files_.forget_all(effects_);
  update_network(network_.forget_all());
  network_.save_all(effects_);
}

void Agent::suspend() {
  controller_.set_shutdown(ShutdownPhase::kStopping);
  controller_.stop_owners_now();
  update_network(network_.forget_all());
  network_.save_all(effects_);
}

Instant Agent::tick(Instant now, WallTime wall) {
  if (receiver_.session() == 0 && offline_at_ == kNever) offline_at_ = now + kOfflineDelay;
  // A leader is about to send the tasks that must run. If it does not, its session ends.
  if (!receiver_.awaits_complete_set()) {
    controller_.set_offline(now >= offline_at_);
    if (now >= saved_network_at_) apply_saved_network();
  }
  Instant next = earlier(advance_shutdown(now), devices_.advance(now, tasks(), effects_));
  bool has_work_offline = false;
  for (auto& [id, local] : controller_.tasks().assigned) {
    next = earlier(next, controller_.supervise_devices(now, wall, local));
    next = std::min({next, reset_stable_streak(now, local), limit_dependency_wait(now, local)});
    if (auto text = local.preparation.take(now);
        text && local.container == ContainerPhase::kPreparing)
      update_status(wall, local, TaskState::kPreparing, std::move(*text));
    next = earlier(next, local.preparation.due());
    const Instant start_at = next_local_start(now, local);
    has_work_offline = has_work_offline || !local.task.addresses.empty() ||
                       local.container != ContainerPhase::kRunning;
    if (local.task.is_held && start_at != kNever) restart_held(now, wall, local, start_at);
    if (receiver_.awaits_complete_set() || is_shutting_down()) continue;
    if (now < local.held_until) {
      next = earlier(next, local.held_until);
      continue;
    }
    if (controller_.is_offline() && now < start_at) next = earlier(next, start_at);
    if (controller_.is_offline()) supervise_offline(now, wall, local, now >= start_at);
    // The task may have waited for a volume, for a device, or for the end of a shutdown.
    if (local.container == ContainerPhase::kPrepared ||
        (local.container == ContainerPhase::kNone && !local.is_restored))
      controller_.reconcile(wall, local);
  }
  for (auto& [id, local] : controller_.tasks().assigned)
    next = earlier(next, controller_.supervise_address(now, local));
  controller_.supervise_guests();
  update_endpoints();

  volumes_.passes().set_shut_down(now, is_shut_down());
  const auto is_open = [this](const std::string& name) { return has_open(name); };
  next = std::min({next, volumes_.paths().advance(now, tasks(), effects_),
                   volumes_.tick(now, is_open, effects_), controller_.health().tick(now, effects_),
                   network_.save_if_due(now, effects_), images_.advance(now, tasks(), effects_)});
  if (receiver_.awaits_complete_set()) return next;
  return std::min({next, saved_network_at_,
                   has_work_offline && !controller_.is_offline() ? offline_at_ : kNever});
}

// The leader would replace a held task with one of the backup, so it must not learn of the end. The task
// counts as interrupted during its restart delay.
void Agent::restart_held(Instant now, WallTime wall, LocalTask& local, Instant start_at) {
  if (!is_terminal(local.status.state)) return;
  controller_.prepare_restart(local, "restarting a held task",
                              local.status.err.empty() ? "it completed" : local.status.err);
  count_local_restart(now, wall, local);
  local.held_until = start_at;
  controller_.save(local);
}

void Agent::supervise_offline(Instant now, WallTime wall, LocalTask& local, bool is_start_due) {
  Task& task = local.task;
  // The disk has missed writes, so this task might run beside its successor, and take its room.
  if (local.may_be_replaced && controller_.tasks().has_unclaimed()) return;
  if (local.container == ContainerPhase::kNone && local.is_restored) {
    // Do not run a task again that may have completed: nobody here can tell.
    if (runs_once(task)) return;
    apply_saved_network();
    if (has_ended_in_reboot(local, task.status)) interrupt(wall, local, "restarting");
    return controller_.reconcile(wall, local);
  }
  if (!is_start_due && !controller_.tasks().has_only_stopped_predecessors(local)) return;
  if (is_terminal(local.status.state)) {
    if (controller_.tasks().admission_error(task, node_.resources)) return;
    controller_.prepare_restart(local, "restarting a task without a leader",
                                local.status.err.empty() ? "it completed" : local.status.err);
    count_local_restart(now, wall, local);
  }
  task.desired_state = is_of_job(task) ? TaskState::kComplete : TaskState::kRunning;
  if (local.container == ContainerPhase::kPrepared)
    controller_.save(local);  // otherwise, reconcile() does
  apply_saved_network();
  controller_.reconcile(wall, local);
}

void Agent::set_shutting_down(Instant now, bool is_requested) {
  controller_.set_shutdown(is_requested ? ShutdownPhase::kDraining : ShutdownPhase::kNone);
  stop_at_ = !is_requested ? kNever : receiver_.session() != 0 ? now + kMaxDrainTime : now;
}

bool Agent::is_shut_down() const {
  return controller_.shutdown() == ShutdownPhase::kStopping && !controller_.tasks().has_processes();
}

// The leader shuts the tasks down in the same entry that takes them out of all balancers.
Instant Agent::advance_shutdown(Instant now) {
  if (!is_shutting_down()) return kNever;
  const bool is_drained = std::ranges::none_of(tasks(), [](const auto& one) {
    const LocalTask& local = one.second;
    return local.container == ContainerPhase::kRunning && !local.task.may_resume();
  });
  if (is_drained) stop_at_ = earlier(stop_at_, now + kDrainDelay);
  if (now < stop_at_) return stop_at_;
  controller_.set_shutdown(ShutdownPhase::kStopping);
  return kNever;
}

LocalEndpoints::Traffic Agent::traffic_of(TaskId id,
                                          LocalEndpoints::Traffic according_to_leader) const {
  if (is_shutting_down()) return {};
  const auto known = tasks().find(id);
  if (known == tasks().end()) return according_to_leader;
  const LocalTask& local = known->second;
  if (!controller_.is_offline() && !local.task.may_resume()) return according_to_leader;
  if (!owns_process(local.container)) return {};
  // The saved state of an adopted container does not say whether it has passed its health check.
  const bool is_running =
      local.container == ContainerPhase::kRunning &&
      (is_serving(local.status) || (local.is_adopted && according_to_leader.is_running));
  const bool is_fallback = !is_running && may_answer(local.task, local.status);
  return {is_running, is_fallback, !is_running && !is_fallback && container_runs(local.status)};
}

void Agent::update_network(std::optional<UpdateNetwork> update) {
  if (!update) return;
  endpoints_.correct(*update, std::bind_front(&Agent::traffic_of, this));
  effects_.push_back(std::move(*update));
}

void Agent::update_endpoints() {
  // Until then, the kernel has the rules of the earlier daemon. They must change if a task ends.
  if (saved_network_at_ != kNever && (controller_.is_offline() || is_shutting_down()) &&
      std::ranges::any_of(tasks(), [this](const auto& one) {
        return one.second.is_adopted && (is_shutting_down() || !owns_process(one.second.container));
      }))
    apply_saved_network();
  auto update = endpoints_.take_changes(std::bind_front(&Agent::traffic_of, this));
  if (update) effects_.push_back(std::move(*update));
}

void Agent::apply_saved_network() {
  saved_network_at_ = kNever;
  update_network(network_.take_restored());
}

}  // namespace es::agent
