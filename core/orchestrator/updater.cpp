#include "core/orchestrator/updater.h"

#include <algorithm>
#include <string>

#include "core/model/restart_policy.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/device_rules.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/slot_versions.h"
#include "core/state/dirty.h"
#include "core/state/prefetch.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

namespace {

using state::Ref;

// In a release, an old task stays if its successor was rejected. The slot is tried again after this.
constexpr Duration kRejectedRetryDelay = minutes(1);

bool is_dirty_now(const Round& round, const Service& service, const Task& task) {
  return state::is_dirty(service, task, round.draft.node(task.node_id).get());
}

bool is_slot_dirty(const Round& round, const Service& service, const Slot& slot) {
  return slot.tasks.size() > 1 ||
         (slot.tasks.size() == 1 && is_dirty_now(round, service, *slot.tasks[0]));
}

bool has_running_task(const Slot& slot) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(), [](const Ref<Task>& task) {
    return task->status.state == TaskState::kRunning;
  });
}

bool may_serve_later(const Service& service, const Task& task) {
  return !is_terminal(task.status.state) && !counts_as_serving(service, task);
}

// Returns true if the slot's newest task waits for its health check. No slot that serves is taken
// down before this one.
bool awaits_health_check(const Slot& slot) {
  const TaskStatus& status = slot.tasks.back()->status;
  return container_runs(status) && !is_serving(status);
}

bool is_unschedulable(const Round& round, TaskId id) {
  const Ref<Task> task = round.draft.task(id);
  return task && task->status.state == TaskState::kPending && !task->status.err.empty();
}

const Slot* find_slot(const std::vector<Slot>& slots, const SlotKey& key) {
  const auto it = std::ranges::find(slots, key, &Slot::key);
  return it == slots.end() ? nullptr : &*it;
}

void shut_down_others(Round& round, const Slot& slot, TaskId keep) {
  for (const Ref<Task>& task : slot.tasks) {
    if (task->id != keep) round.set_desired(*task, TaskState::kShutdown);
  }
}

// Shuts down the slot's other tasks, except one that serves while `updated` fetches its image, and one
// that stands in for it.
void stop_predecessors(Round& round, const Service& service, const Slot& slot,
                       const Task& updated) {
  bool may_keep = !state::starts_first(round.draft, service);
  for (const Ref<Task>& task : slot.tasks) {
    if (stands_in(service, *task)) continue;
    if (may_keep && is_serving(task->status) && state::is_prefetch(service, *task, updated))
      may_keep = false;
    else if (task->id != updated.id)
      round.set_desired(*task, TaskState::kShutdown);
  }
}

// The slot's replacement then waits for the node, also if the update is start-first.
bool awaits_stateful_original(const Round& round, const Service& service, const SlotKey& slot) {
  return may_be_stateful(*service.spec.task) &&
         std::ranges::any_of(round.draft.tasks_of_service(service.id), [&](const Ref<Task>& task) {
           return task->may_resume() && is_stateful(*task) && slot_of(service, *task) == slot;
         });
}

bool was_stopped(const Service& service, const Task& task) {
  return task.desired_state > working_state(service);
}

// Only a task that ends by itself makes the update fail. One that was stopped, or lost its node,
// says nothing about the new spec.
bool has_failed(const Service& service, const Task& task) {
  if (was_stopped(service, task)) return false;
  return task.status.state == TaskState::kComplete || task.status.state == TaskState::kFailed ||
         task.status.state == TaskState::kRejected || is_stopped_as_unhealthy(task, task.status);
}

// During a rollback, some tasks with its spec may be older than the rollback.
bool was_made_by_update(const Service& service, const Task& task) {
  if (task.spec_version != service.spec_version) return false;
  if (is_in_state(service, UpdateState::kUpdating)) return true;
  const uint64_t index = task.meta.created_index;
  return is_in_state(service, UpdateState::kRollbackStarted) &&
         (index == 0 || index >= service.meta.version.index);
}

}  // namespace

const UpdateConfig& UpdateSupervisor::config_of(const Service& service) {
  static const UpdateConfig kDefaults;
  const auto& config = is_in_state(service, UpdateState::kRollbackStarted) ? service.spec.rollback
                                                                           : service.spec.update;
  return config ? *config : kDefaults;
}

// If a new task was stopped, the next one in its slot shows whether the new spec works.
void UpdateSupervisor::refresh_monitored(const Round& round, const Service& service,
                                         Progress& progress) {
  for (const Slot& slot : slots_of(service, round.draft.tasks_of_service(service.id))) {
    const auto it = progress.monitored.find(slot.key);
    if (it == progress.monitored.end()) continue;
    Monitored& monitored = it->second;
    Ref<Task> task = round.draft.task(monitored.task);
    if (!task || was_stopped(service, *task)) {
      task = slot.tasks.back();
      if (task->spec_version != service.spec_version || was_stopped(service, *task)) continue;
      monitored = {task->id, {}};
    }
    if (!monitored.running_since && task->status.state == TaskState::kRunning) {
      monitored.running_since = round.now;
    }
  }
}

void UpdateSupervisor::monitor_failures(Round& round, const Service& service) {
  const auto it = progress_.find(service.id);
  if (it == progress_.end() || it->second.spec_version != service.spec_version ||
      is_update_paused(service) || it->second.is_of_release || is_rolling_out(service))
    return;
  const UpdateConfig& config = config_of(service);
  if (config.failure_action == FailureAction::kContinue) return;
  Progress& progress = it->second;
  refresh_monitored(round, service, progress);

  // As in Swarm, no crash within the monitor period is tolerated, and each later one is.
  const Duration period = config.monitor.value_or(kDefaultMonitorPeriod);
  const uint64_t known_failures = progress.monitor.failed_count();
  std::map<SlotKey, TaskId> unhealthy;
  std::erase_if(progress.monitored, [&](const auto& entry) {
    const auto& [slot, monitored] = entry;
    const Ref<Task> task = round.draft.task(monitored.task);
    if (!task || was_stopped(service, *task)) return false;
    const bool is_late = monitored.running_since && round.now > *monitored.running_since + period;
    if (has_failed(service, *task)) {
      progress.monitor.count_crash(slot, task->id, is_late ? VersionMonitor::kMaxCrashes : 0);
      return true;
    }
    if (is_unhealthy(task->status) && !is_late) unhealthy[slot] = task->id;
    return false;
  });
  progress.monitor.observe_unhealthy(round, unhealthy);
  // An update that a user has just resumed must not fail for the same tasks again.
  if (progress.monitor.failed_count() > known_failures &&
      progress.monitor.has_failed(config, progress.slot_count))
    fail(round, service, progress.monitor.last_failed_task());
}

void UpdateSupervisor::fail(Round& round, const Service& service, TaskId failed_task) {
  const bool rolling_back = is_in_state(service, UpdateState::kRollbackStarted);
  const bool roll_back = config_of(service).failure_action == FailureAction::kRollback;
  const std::string because =
      " due to failure or early termination of task " + failed_task.to_string();
  Service changed = service;
  UpdateStatus& status =
      changed.update_status ? *changed.update_status : changed.update_status.emplace();
  if (roll_back && !rolling_back && service.previous_spec && !service.has_previous_failed) {
    status.state = UpdateState::kRollbackStarted;
    status.message = "update rolled back" + because;
    changed.spec = *service.previous_spec;
    changed.spec_version = service.previous_spec_version;
    changed.previous_spec.reset();
    changed.previous_spec_version = {};
    changed.is_spec_repeated = changed.has_spec_failed = false;
    progress_.erase(service.id);
  } else {
    // A rollback is never rolled back, and without a previous spec there is nothing to go back to.
    status.state = rolling_back ? UpdateState::kRollbackPaused : UpdateState::kPaused;
    status.message = (rolling_back ? "rollback paused" : "update paused") + because;
  }
  round.draft.put(std::move(changed));
}

// Finds slots that are out of date, and slots that an earlier leader has updated. It is unknown how
// long that leader has monitored them.
UpdateSupervisor::Progress UpdateSupervisor::scan_slots(const Round& round, const Service& service,
                                                        const std::vector<Slot>& slots) {
  Progress progress;
  progress.spec_version = service.spec_version;
  progress.is_of_release = is_rolling_out(service);
  std::vector<SlotKey> to_wait_for;  // last, because tasks that are out of date may do harm
  for (const Slot& slot : slots) {
    const Task& last = *slot.tasks.back();
    const bool is_old = is_slot_dirty(round, service, slot);
    const bool is_new = was_made_by_update(service, last);
    const bool runs = last.status.state == TaskState::kRunning || counts_as_serving(service, last);
    if ((is_old || is_new) && awaits_health_check(slot))
      progress.queue.push_front(slot.key);
    else if (is_old && !has_running_task(slot))
      progress.idle.push_back(slot.key);
    else if (is_old)
      progress.queue.push_back(slot.key);
    else if (is_new && !runs && state::holds_reservation(last) &&
             !is_node_lost(round, last.node_id))
      progress.active[slot.key] = {last.id, {}, {}};
    else if (is_new && !runs)
      to_wait_for.push_back(slot.key);
    if (is_new)
      progress.monitored[slot.key] = {last.id, runs ? std::optional(round.now) : std::nullopt};
    if (is_old || is_new) ++progress.slot_count;
  }
  progress.has_begun = !progress.monitored.empty();
  progress.idle.insert(progress.idle.end(), to_wait_for.begin(), to_wait_for.end());
  return progress;
}

void UpdateSupervisor::mark_updating(Round& round, const Service& service) {
  if (service.update_status) return;
  Service changed = service;
  changed.update_status = UpdateStatus{.state = UpdateState::kUpdating,
                                       .started_at = round.wall,
                                       .completed_at = {},
                                       .message = "update in progress"};
  round.draft.put(std::move(changed));
}

void UpdateSupervisor::complete(Round& round, const Service& service) {
  progress_.erase(service.id);
  if (!service.update_status) return;
  Service changed = service;
  UpdateStatus& status = *changed.update_status;
  const bool rolled_back = status.state == UpdateState::kRollbackStarted;
  status.state = rolled_back ? UpdateState::kRollbackCompleted : UpdateState::kCompleted;
  status.message = rolled_back ? "rollback completed" : "update completed";
  status.completed_at = round.wall;
  round.draft.put(std::move(changed));
}

void UpdateSupervisor::advance(Round& round, const Service& service,
                               const std::vector<Slot>& slots) {
  auto it = progress_.find(service.id);
  const bool paused = is_update_paused(service);
  // Failures are then counted from 0 again
  const bool resumed = it != progress_.end() && it->second.is_paused && !paused;
  if (it != progress_.end() && (it->second.spec_version != service.spec_version || resumed ||
                                it->second.is_of_release != is_rolling_out(service))) {
    progress_.erase(it);
    it = progress_.end();
  }
  if (it == progress_.end()) {
    if (paused) return;
    Progress found = scan_slots(round, service, slots);
    if (found.slot_count == 0) {
      if (is_update_in_progress(service)) complete(round, service);
      return;
    }
    it = progress_.emplace(service.id, std::move(found)).first;
    mark_updating(round, service);
  }
  // mark_updating() may have changed the service.
  const Ref<Service> current = round.draft.service(service.id);
  Progress& progress = it->second;
  progress.is_paused = paused;
  run_workers(round, *current, progress, slots, paused);
  if (paused || !progress.queue.empty() || !progress.idle.empty() || !progress.active.empty())
    return;

  if (progress.is_of_release) {  // the next scan finds the slots whose successor has ended
    progress_.erase(it);
    const auto is_old = [&](const Slot& slot) { return is_slot_dirty(round, service, slot); };
    if (std::ranges::any_of(slots, is_old)) round.wake_at(round.now + seconds(1));
    return;
  }
  // Monitor once more after the last slot.
  if (!progress.monitor_until) {
    progress.monitor_until =
        round.now + config_of(*current).monitor.value_or(kDefaultMonitorPeriod);
  }
  if (round.now >= *progress.monitor_until) {
    complete(round, *current);
  } else {
    round.wake_at(*progress.monitor_until);
  }
}

// In a release, the first new task is a canary. Until it has outlasted its monitor period, no second
// task that serves is replaced, so a bad build cannot take the majority of a cluster such as etcd.
bool UpdateSupervisor::awaits_canary(Round& round, const Service& service, Progress& progress,
                                     const std::vector<Slot>& slots) {
  const UpdateConfig& config = config_of(service);
  if (!service.rollout || !awaits_verdict(service.rollout->stage) || config.parallelism == 0 ||
      !progress.has_begun || progress.has_canary_passed ||
      has_spec_from_rollback(round.draft, service))
    return false;
  const Duration period = config.monitor.value_or(kDefaultMonitorPeriod);
  const auto known_times = std::exchange(progress.serving_since, {});
  for (const Ref<Task>& task : round.draft.tasks_of_service(service.id)) {
    if (!find_slot(slots, slot_of(service, *task)) || is_dirty_now(round, service, *task)) continue;
    if (has_done_its_work(*task)) progress.has_canary_passed = true;
    // These say nothing more about the version, so the next slot becomes the canary.
    const bool is_lost = is_unschedulable(round, task->id) ||
                         (!task->node_id.empty() && is_node_lost(round, task->node_id));
    const bool is_tolerated = config.max_failure_ratio_millionths > 0 &&
                              (has_failed(service, *task) || is_unhealthy(task->status) ||
                               task->status.restarts.failure_streak > 0);
    if (was_stopped(service, *task) || is_lost || is_tolerated) continue;
    Instant& since = progress.serving_since[task->id] =
        known_times.contains(task->id) ? known_times.at(task->id) : kNever;
    if (has_lasted(round, counts_as_serving(service, *task), since, period))
      progress.has_canary_passed = true;
  }
  return !progress.has_canary_passed && !progress.serving_since.empty();
}

// Returns the queue whose first slot has its turn; null if none has.
std::deque<SlotKey>* UpdateSupervisor::next_queue(Round& round, const Service& service,
                                                  Progress& progress,
                                                  const std::vector<Slot>& slots) {
  std::deque<SlotKey>& queue = progress.queue;
  if (queue.empty()) return progress.idle.empty() ? nullptr : &progress.idle;
  if (!awaits_canary(round, service, progress, slots)) return &queue;
  const auto is_serving_old = [&](const Ref<Task>& task) {
    return is_serving(task->status) && is_dirty_now(round, service, *task);
  };
  const auto is_untouched = [&](const SlotKey& key) {
    const Slot* const slot = find_slot(slots, key);
    return slot != nullptr && std::ranges::all_of(slot->tasks, is_serving_old);
  };
  if (const auto free = std::ranges::find_if_not(queue, is_untouched); free != queue.end()) {
    std::rotate(queue.begin(), free, std::next(free));
    return &queue;
  }
  // The canary may need the other members. Once it serves, they must not take the last worker.
  return progress.idle.empty() || progress.active.empty() ? nullptr : &progress.idle;
}

void UpdateSupervisor::run_workers(Round& round, const Service& service, Progress& progress,
                                   const std::vector<Slot>& slots, bool paused) {
  const UpdateConfig& config = config_of(service);
  const uint64_t workers = config.parallelism == 0 ? progress.slot_count : config.parallelism;
  const bool spec_works = std::any_of(slots.begin(), slots.end(), [&](const Slot& slot) {
    return has_running_task(slot) && !is_slot_dirty(round, service, slot);
  });
  while (true) {
    // A slot that is done frees its worker for the next one at once.
    for (auto it = progress.active.begin(); it != progress.active.end();) {
      const bool done =
          is_done(round, service, find_slot(slots, it->first), it->second, spec_works);
      it = done ? progress.active.erase(it) : std::next(it);
    }
    std::deque<SlotKey>* const from =
        paused ? nullptr : next_queue(round, service, progress, slots);
    if (from == nullptr || progress.active.size() >= workers) return;
    const SlotKey next = from->front();
    from->pop_front();
    const Slot* slot = find_slot(slots, next);
    if (!slot) continue;
    if (from == &progress.queue && !has_running_task(*slot) && !awaits_health_check(*slot)) {
      progress.idle.push_back(next);  // its node died in the meantime
      continue;
    }
    const Task& last = *slot->tasks.back();
    if (is_slot_dirty(round, service, *slot))
      begin_slot(round, service, progress, *slot);
    else if (may_serve_later(service, last))
      progress.active[next] = {last.id, {}, {}};
  }
}

// Returns true if the worker is free again: the slot is finished and the delay after it is over.
//
// The worker does not wait for a task that finds no node if the node of the old task is lost, or if
// the slot was empty and the new spec works on another node (`spec_works`). Such a slot says
// nothing about the new spec.
bool UpdateSupervisor::is_done(Round& round, const Service& service, const Slot* slot,
                               Worker& worker, bool spec_works) const {
  if (!worker.delay_until) {
    if (!finish_slot(round, service, slot, worker, spec_works)) {
      const bool is_old_node_lost =
          !worker.old_node.empty() && is_node_lost(round, worker.old_node);
      return is_unschedulable(round, worker.updated) &&
             (is_old_node_lost || (worker.old_node.empty() && spec_works));
    }
    Duration delay = config_of(service).delay;
    if (const Ref<Task> task = round.draft.task(worker.updated); task && is_rolling_out(service)) {
      if (task->status.state == TaskState::kRejected)
        delay = kRejectedRetryDelay;
      else if (was_stopped(service, *task) && !has_done_its_work(*task))
        delay = kDefaultRestartDelay;
    }
    worker.delay_until = round.now + delay;
  }
  if (round.now >= *worker.delay_until) return true;
  round.wake_at(*worker.delay_until);
  return false;
}

void UpdateSupervisor::begin_slot(Round& round, const Service& service, Progress& progress,
                                  const Slot& slot) {
  // A handover needs an old task that should run, so the next scan takes the slot again.
  if (stands_in(service, *slot.tasks.back()) &&
      slot.tasks.back()->desired_state == TaskState::kReady)
    return;
  const bool start_first = state::starts_first(round.draft, service) &&
                           (!is_rolling_out(service) || has_running_task(slot)) &&
                           !awaits_stateful_original(round, service, slot.key) &&
                           !holds_needed_device(round.draft, service, slot);
  Worker& worker = progress.active[slot.key];
  progress.has_begun = true;
  // Use a task that is already up to date, if there is one (from an earlier leader or a restart).
  // Prefer one that runs to one that waits.
  Ref<Task> taken_over;
  for (const Ref<Task>& task : slot.tasks) {
    if (is_dirty_now(round, service, *task)) continue;
    if (!taken_over || task->desired_state > taken_over->desired_state) taken_over = task;
  }
  const bool has_room = std::ranges::any_of(slot.tasks, [&](const Ref<Task>& task) {
    return (state::holds_reservation(*task) && !is_node_lost(round, task->node_id)) ||
           successors_.contains({service.id, task->id});
  });
  if (taken_over) {
    worker.updated = taken_over->id;
    if (has_room && state::needs_node(*taken_over))
      successors_.insert({service.id, taken_over->id});
    if (start_first) {
      round.set_desired(*taken_over, working_state(service));
    } else {
      stop_predecessors(round, service, slot, *taken_over);
    }
    return;
  }
  // The new task is ready until the old one has stopped. With start-first, it does not wait.
  Task updated =
      new_task(round, service, slot.key, start_first ? working_state(service) : TaskState::kReady);
  worker.updated = updated.id;
  for (const Ref<Task>& task : slot.tasks) {
    if (task->status.state == TaskState::kRunning) worker.old_node = task->node_id;
    updated.home_node = inherited_home(*task);
  }
  if (has_room) successors_.insert({service.id, updated.id});
  progress.monitored[slot.key] = {updated.id, {}};
  if (!start_first) stop_predecessors(round, service, slot, updated);
  round.draft.put(std::move(updated));
}

// Returns true if the slot needs no more waiting: its new task runs, or never will. With
// start-first, the old tasks are stopped now.
bool UpdateSupervisor::finish_slot(Round& round, const Service& service, const Slot* slot,
                                   Worker& worker, bool spec_works) const {
  const Ref<Task> updated = round.draft.task(worker.updated);
  if (!slot || !updated || updated->desired_state > working_state(service)) return true;
  if (may_serve_later(service, *updated)) return false;
  // The first new task of a release is a canary: if it crashes soon, the old one still serves.
  if (service.rollout && awaits_verdict(service.rollout->stage) && !spec_works &&
      slot->tasks.size() > 1 && state::starts_first(round.draft, service)) {
    worker.serving_since = earlier(worker.serving_since, round.now);
    const Instant due =
        worker.serving_since +
        std::min(config_of(service).monitor.value_or(kDefaultMonitorPeriod), kDefaultMonitorPeriod);
    if (round.now < due) {
      round.wake_at(due);
      return false;
    }
  }
  if (counts_as_serving(service, *updated)) shut_down_others(round, *slot, updated->id);
  return true;
}

std::vector<ServiceId> UpdateSupervisor::in_progress() const {
  std::vector<ServiceId> services;
  for (const auto& [id, progress] : progress_) services.push_back(id);
  return services;
}

void UpdateSupervisor::prune(const Round& round, ServiceId id) {
  if (!round.draft.service(id)) progress_.erase(id);
  for (auto it = successors_.lower_bound({id, TaskId()});
       it != successors_.end() && it->first == id;) {
    const Ref<Task> task = round.draft.task(it->second);
    it = task && state::needs_node(*task) ? std::next(it) : successors_.erase(it);
  }
}

}  // namespace es::orchestrator
