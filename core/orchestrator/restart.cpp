#include "core/orchestrator/restart.h"

#include <algorithm>
#include <utility>

#include "core/model/task_volumes.h"
#include "core/orchestrator/device_rules.h"
#include "core/orchestrator/reboot.h"
#include "core/orchestrator/releases/handover.h"
#include "core/orchestrator/slot_versions.h"
#include "core/orchestrator/unseen_writers.h"
#include "core/state/dirty.h"
#include "core/state/planned_downtime.h"
#include "core/state/prefetch.h"

namespace es::orchestrator {

namespace {

// How far a correct clock may be behind the time floor. Must exceed one hour, the interval at which
// boards without a real-time clock save the time.
constexpr Duration kMaxClockLag = hours(2);

bool condition_allows(const Service& service, const Task& task) {
  return condition_allows_restart(task.spec->restart, task.status.state, is_job(service));
}

uint64_t attempts_of(const Task& task) { return task.attempt + task.status.restarts.local_count; }

Duration window_of(const RestartPolicy& policy) { return policy.window.value_or(Duration{}); }

bool is_stopping(const Task& task) {
  return task.desired_state > TaskState::kComplete && task.status.state >= TaskState::kAssigned &&
         !is_terminal(task.status.state);
}

// Returns nothing if this node's clock is far behind the cluster's time, for example in 1970.
std::optional<Duration> age_of(const Round& round, const Task& task) {
  const state::Ref<Cluster> cluster = round.draft.cluster();
  if (cluster && round.wall + kMaxClockLag < cluster->time_floor) return std::nullopt;
  return std::max(round.wall - task.meta.created_at, Duration{});
}

// The task's node is drained or down: the task has not failed, and this is not an attempt. For a
// job, a node that is down counts, because the job may have run.
bool is_being_moved(const Round& round, const Service& service, const Task& task) {
  const state::Ref<Node> node = round.draft.node(task.node_id);
  if (!node || task.desired_state > TaskState::kComplete || is_terminal(task.status.state))
    return false;
  return round.liveness.of(node->id) == NodeState::kDown
             ? !is_job(service)
             : node->spec.availability == NodeAvailability::kDrain;
}

// Returns true if the task is replaced at once, whatever its restart policy says.
bool is_restart_requested(const Round& round, const Task& task) {
  const bool follows_volume = task.desired_state <= TaskState::kComplete &&
                              !is_terminal(task.status.state) &&
                              state::move_phase_of(round.draft, task) >= MovePhase::kStopping;
  return was_restart_requested(task.status) || has_lost_device(round, task) || follows_volume;
}

// Returns until when a task that should stop delays the others of its slot. `since`: when the wait
// began.
Instant blocks_until(const Round& round, const Task& old, Instant since) {
  if (!is_stopping(old) || !round.draft.node(old.node_id)) return since;
  // A process may never end on a disk that hangs, and the data of a fenced one no longer counts.
  if (old.connectivity == Connectivity::kFenced &&
      round.draft.node(old.node_id)->description.board.disk_fault != DiskFault::kNone)
    return since;
  const NodeState state = round.liveness.of(old.node_id);
  // It may still write to its data, and its node may only be rebooting.
  const bool has_data = old.connectivity != Connectivity::kFenced && is_stateful(old);
  if (state == NodeState::kDown) {
    if (may_write_unseen(old, *round.draft.node(old.node_id))) return kNever;
    const Duration delay = std::max(round.policy.stateful_delay,
                                    planned_downtime(round.draft, *round.draft.node(old.node_id)));
    return has_data ? round.down_since(old.node_id) + delay : since;
  }
  if (state != NodeState::kReady && old.may_resume()) return has_data ? kNever : since;
  const Duration grace = old.spec->container.stop_grace_period.value_or(Duration{});
  return since + kOldTaskTimeout + (has_data ? grace : Duration{});
}

// After `stack rm; stack deploy`, the tasks of the earlier service with this name may still write to
// a file server or to a directory of their node.
std::vector<state::Ref<Task>> writers_of_removed_service(const Round& round,
                                                         const Service& service) {
  const bool starts_first =
      service.spec.update && service.spec.update->order == UpdateOrder::kStartFirst;
  if (starts_first || !may_be_stateful(*service.spec.task)) return {};
  std::vector<state::Ref<Task>> tasks = round.draft.tasks();
  std::erase_if(tasks, [&](const state::Ref<Task>& task) {
    return task->service_id == service.id || task->service_name != service.spec.name ||
           !is_stateful(*task) || !state::holds_reservation(*task);
  });
  for (state::Ref<Task>& task : tasks) {  // the reaper may come later in this run
    Task removed = *task;
    removed.desired_state = TaskState::kRemove;
    task = std::make_shared<const Task>(std::move(removed));
  }
  return tasks;
}

// Returns true if the task ended by itself, and restart() has handled that.
bool ended_by_itself(const Task& task) {
  const TaskState state = task.status.state;
  return task.desired_state == TaskState::kShutdown &&
         (state == TaskState::kComplete || state == TaskState::kFailed ||
          state == TaskState::kRejected);
}

}  // namespace

void finish_prefetches(Round& round, const Service& service) {
  if (is_rolling_out(service)) return finish_handovers(round, service);
  for (const state::Prefetch& one : state::prefetches_of(round.draft, service)) {
    const Task& successor = *one.successor;
    const bool has_ended = is_terminal(successor.status.state);
    if (state::is_dirty(service, successor, round.draft.node(successor.node_id).get()) ||
        (has_ended && is_update_paused(service))) {
      round.set_desired(successor, TaskState::kShutdown);
    } else if (successor.status.state >= TaskState::kReady || !successor.status.err.empty()) {
      // A task that finds no node may need the memory, the port or the device of the old one.
      round.set_desired(*one.old, TaskState::kShutdown);
    }
  }
}

void RestartSupervisor::restore(const Round& round) {
  for (const state::Ref<Service>& service : round.draft.services()) {
    const std::vector<state::Ref<Task>> tasks = round.draft.tasks_of_service(service->id);
    // If the last task has no successor, the previous leader refused one. If there are attempts
    // left, it did not: the successor was lost with the second part of a large change.
    for (const Slot& slot : slots_of(*service, tasks)) {
      uint64_t attempts = 0;  // a task that was only moved has as many as the one before it
      for (const state::Ref<Task>& task : slot.tasks) {
        const std::optional<Duration> age = age_of(round, *task);
        if (std::exchange(attempts, task->attempt) < task->attempt && age)
          record(*service, *task, round.now - *age);
      }
      const Task& last = *slot.tasks.back();
      if (ended_by_itself(last) && attempts_of(last) >= last.spec->restart.max_attempts)
        histories_[service->id].refused.insert(last.id);
    }
  }
}

void RestartSupervisor::record(const Service& service, const Task& successor, Instant at) {
  if (successor.spec->restart.max_attempts == 0 || window_of(successor.spec->restart).ns == 0)
    return;
  std::deque<Instant>& times =
      histories_[service.id].restarts[{slot_of(service, successor), successor.spec_version}];
  times.push_back(at);
  if (times.size() > kMaxCountedRestarts) times.pop_front();
}

bool RestartSupervisor::should_restart(const Round& round, const Service& service,
                                       const Task& task) {
  const RestartPolicy& policy = task.spec->restart;
  if (is_restart_requested(round, task) || task.is_suspended) return true;
  // A release needs a verdict, and the loss of a node or a registry is none.
  if (is_rolling_out(service) && was_interrupted(task.status)) return true;
  if (restarts_if_interrupted(task) &&
      (was_interrupted(task.status) || is_node_pressure(task.status.reason)))
    return true;
  if (!condition_allows(service, task)) return false;
  if (policy.max_attempts == 0 || is_being_moved(round, service, task)) return true;
  const Duration window = window_of(policy);
  if (window.ns == 0) return attempts_of(task) < policy.max_attempts;
  const ServiceHistory& history = histories_[service.id];
  if (history.refused.contains(task.id)) return false;

  const auto it = history.restarts.find({slot_of(service, task), task.spec_version});
  if (it == history.restarts.end()) return true;
  const auto recent = std::count_if(it->second.begin(), it->second.end(),
                                    [&](Instant at) { return at + window > round.now; });
  return static_cast<uint64_t>(recent) <
         std::min<uint64_t>(policy.max_attempts, kMaxCountedRestarts);
}

void RestartSupervisor::restart(Round& round, const Service& service, const Task& task) {
  if (task.desired_state == TaskState::kReady && is_terminal(task.status.state) &&
      in_delay(round, task))
    return;
  for (const state::Prefetch& one : state::prefetches_of(round.draft, service)) {
    if (one.old->id == task.id) return round.evict(task);  // it has a successor
    if (one.successor->id == task.id) round.set_desired(*one.old, TaskState::kShutdown);
  }
  const bool replace = should_restart(round, service, task);
  round.evict(task);
  if (!replace) {
    histories_[service.id].refused.insert(task.id);
    round.restart_decisions.push_back({task, {}, condition_allows(service, task)});
    return;
  }

  Task successor = new_task(round, service, slot_of(service, task), TaskState::kReady);
  keep_untouched_version(round, service, task, successor);
  put_successor(round, service, task, std::move(successor));
}

// The updater gives the slot a new successor afterwards, so the older task is always the old version.
void RestartSupervisor::restart_old_versions(Round& round, ServiceId id) {
  const state::Ref<Service> service = round.draft.service(id);
  if (service->slot_versions.empty() || !service->rollout ||
      !awaits_verdict(service->rollout->stage))
    return;
  Service as_deployed = *service;  // The release needs no verdict on an old version.
  as_deployed.rollout.reset();
  for (const Slot& slot : slots_of(*service, round.draft.tasks_of_service(id))) {
    const SlotVersion* const version = version_of_slot(*service, {slot.key.number, slot.key.node});
    const Task& successor = *slot.tasks.back();
    if (version == nullptr || successor.desired_state > TaskState::kRunning ||
        successor.spec_version != service->spec_version)
      continue;
    state::Ref<Task> last;
    for (const state::Ref<Task>& task : slot.tasks) {
      if (task->spec_version == version->spec_version) last = task;
    }
    const bool has_ended =
        last && (ended_by_itself(*last) || (state::holds_reservation(*last) &&
                                            round.liveness.of(last->node_id) == NodeState::kDown));
    if (has_ended && !should_restart(round, as_deployed, *last)) {
      forget_slot_version(round, slot.key);
      continue;
    }
    std::optional<Task> stand_in = new_stand_in(round, *service, slot, successor);
    if (!stand_in) continue;
    round.set_desired(successor, TaskState::kRemove);
    if (last && ended_by_itself(*last)) {
      put_successor(round, *service, *last, std::move(*stand_in));
      continue;
    }
    // A short history may lack the task that has failed.
    if (!last) stand_in->start_delay = kDefaultRestartDelay;
    round.draft.put(std::move(*stand_in));
  }
}

void RestartSupervisor::put_successor(Round& round, const Service& service, const Task& task,
                                      Task successor) {
  const bool is_requested = is_restart_requested(round, task);
  const bool is_move = is_requested || is_being_moved(round, service, task);
  const bool is_same_spec = task.spec_version == successor.spec_version;
  successor.attempt = (is_same_spec ? attempts_of(task) : 0) + (is_move ? 0 : 1);
  successor.home_node = inherited_home(task);
  if (successor.home_node.empty() && service.spec.mode.replicated && !is_stateful(task) &&
      round.liveness.of(task.node_id) == NodeState::kDown)
    successor.home_node = task.node_id;
  // The delay slows down repeated failures. A task whose node was drained or died did not fail.
  // In a release, the failure of one version does not delay another.
  if (!is_requested && !is_on_invalid_node(round, task) &&
      (task.spec == successor.spec || !is_rolling_out(service))) {
    uint64_t& streak = successor.status.restarts.failure_streak;
    streak = next_failure_streak(task.status);
    if (!(task.spec == successor.spec)) streak = std::min<uint64_t>(streak, 1);
    successor.start_delay = restart_delay(task.spec->restart, streak);
    if (successor.attempt > kMaxQuickRestarts)
      successor.start_delay = std::max(successor.start_delay, kMinRestartDelay);
  }
  if (!is_move) record(service, successor, round.now);
  round.restart_decisions.push_back({task, successor.id});
  round.draft.put(std::move(successor));
}

std::vector<state::Ref<Task>> RestartSupervisor::updatable_tasks(const Round& round,
                                                                 const Service& service,
                                                                 const Slot& slot) {
  std::vector<state::Ref<Task>> working;
  for (const state::Ref<Task>& task : slot.tasks) {
    if (task->desired_state <= working_state(service)) working.push_back(task);
  }
  if (!working.empty()) return working;
  // A replacement that was withdrawn says nothing about the slot, while the task before it exists.
  const auto is_withdrawn = [&](const state::Ref<Task>& task) {
    const state::Ref<Task> original = round.draft.task(task->replaces);
    return task->desired_state == TaskState::kRemove && original &&
           original->desired_state == TaskState::kShutdown && is_terminal(original->status.state) &&
           !container_runs(task->status);
  };
  const auto newest = std::find_if_not(slot.tasks.rbegin(), slot.tasks.rend() - 1, is_withdrawn);
  const state::Ref<Task>& last = *newest;
  // A rollback always restores the earlier state, even of tasks that had ended.
  if (is_in_state(service, UpdateState::kRollbackStarted) &&
      last->spec_version != service.spec_version)
    return {};
  // A stopped task of a global service has not ended by itself: its node was drained.
  if (is_global(service) && last->status.state == TaskState::kShutdown) return {};
  if (last->connectivity == Connectivity::kFenced) return {};  // to start without its data
  if (last->desired_state == TaskState::kRemove || should_restart(round, service, *last)) return {};
  return {last};
}

bool RestartSupervisor::in_delay(Round& round, const Task& task) {
  const Instant since =
      histories_[task.service_id].ready_since.emplace(task.id, round.now).first->second;
  const Instant due = since + remaining_start_delay(task, task.status);
  if (round.now >= due) return false;
  round.wake_at(due);
  return true;
}

bool RestartSupervisor::may_start(Round& round, const Slot& slot, const Task& task,
                                  const std::vector<state::Ref<Task>>& of_removed_service) {
  if (in_delay(round, task)) return false;
  const Instant since = histories_[task.service_id].ready_since.at(task.id);
  Instant due = since;
  for (const state::Ref<Task>& other : slot.tasks)
    due = std::max(due, blocks_until(round, *other, since));
  for (const state::Ref<Task>& other : of_removed_service) {
    if (other->slot == task.slot && (task.slot != 0 || other->node_id == task.node_id))
      due = std::max(due, blocks_until(round, *other, since));
  }
  if (round.now >= due) return true;
  round.wake_at(due);
  return false;
}

void RestartSupervisor::start_ready(Round& round, const Service& service,
                                    const std::vector<Slot>& slots) {
  const std::vector<state::Prefetch> prefetches = state::prefetches_of(round.draft, service);
  std::optional<std::vector<state::Ref<Task>>> of_removed;
  for (const Slot& slot : slots) {
    for (const state::Ref<Task>& task : slot.tasks) {
      if (task->desired_state != TaskState::kReady || is_terminal(task->status.state)) continue;
      if (std::ranges::any_of(prefetches, [&](const state::Prefetch& one) {
            return one.successor->id == task->id;
          }))
        continue;
      if (const state::Ref<Task> old = round.draft.task(task->replaces);
          old && old->desired_state <= TaskState::kRunning)
        continue;  // It moves its slot, and must not run beside the old task.
      if (!of_removed) of_removed = writers_of_removed_service(round, service);
      if (may_start(round, slot, *task, *of_removed))
        round.set_desired(*task, working_state(service));
    }
  }
}

void RestartSupervisor::prune(const Round& round, ServiceId id) {
  const auto it = histories_.find(id);
  if (it == histories_.end()) return;
  if (!round.draft.service(id)) {
    histories_.erase(it);
    return;
  }
  std::erase_if(it->second.refused, [&](TaskId task) { return !round.draft.task(task); });
  std::erase_if(it->second.ready_since, [&](const auto& entry) {
    const state::Ref<Task> task = round.draft.task(entry.first);
    return !task || task->desired_state != TaskState::kReady;
  });
  const ServiceHistory& remaining = it->second;
  if (remaining.restarts.empty() && remaining.refused.empty() && remaining.ready_since.empty())
    histories_.erase(it);
}

}  // namespace es::orchestrator
