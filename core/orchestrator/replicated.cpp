#include <algorithm>
#include <limits>
#include <map>
#include <set>

#include "core/model/container_name.h"
#include "core/orchestrator/reconcile.h"
#include "core/orchestrator/slot_versions.h"
#include "core/state/dirty.h"
#include "core/state/prefetch.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {

namespace {

using state::Ref;

bool has_ended(const Round& round, const Task& task) {
  return is_terminal(task.status.state) || is_on_invalid_node(round, task);
}

// Returns true if the slot continues without a successor: with a later task, or with the earlier
// one that a paused start-first update has left running.
bool is_superfluous(const Round& round, const Service& service, const Slot& slot,
                    const Task& ended) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(), [&](const Ref<Task>& other) {
    if (other->id == ended.id || other->desired_state > TaskState::kRunning) return false;
    return is_older(ended, *other) || (is_update_paused(service) && !has_ended(round, *other));
  });
}

// Returns the task that still has the slot while `task` moves it to another node; null: no move.
Ref<Task> moving_from(const Round& round, const Task& task) {
  if (task.replaces.empty() || task.desired_state > TaskState::kRunning) return nullptr;
  const Ref<Task> old = round.draft.task(task.replaces);
  return old && old->desired_state <= TaskState::kRunning ? old : nullptr;
}

// Ends the moves that the rebalancer has begun. One that fails is not tried again, because it would
// fail for ever.
void finish_moves(Round& round, const Service& service) {
  for (const Ref<Task>& task : round.draft.tasks_of_service(service.id)) {
    const Ref<Task> old = moving_from(round, *task);
    if (!old || has_ended(round, *old)) continue;
    if (is_on_invalid_node(round, *task) ||
        state::is_dirty(service, *task, round.draft.node(task->node_id).get())) {
      round.set_desired(*task, TaskState::kRemove);
    } else if (is_serving(task->status) || (task->desired_state == TaskState::kReady &&
                                            task->status.state == TaskState::kReady)) {
      // A stop-first move has its image now, and starts when the old task has ended.
      round.set_desired(*old, TaskState::kShutdown);
    } else if (is_terminal(task->status.state) || !task->status.err.empty() ||
               is_unhealthy(task->status)) {
      round.set_desired(*task, TaskState::kRemove);
      round.restart_decisions.push_back({*task, {}, false, true});
      Task staying = *old;
      staying.home_node = {};
      round.draft.put(std::move(staying));
      Service ended = service;
      ended.is_rebalancing = false;
      if (!state::needs_node(*task)) ended.failed_move_version = service.spec_version;
      round.draft.put(std::move(ended));
    }
  }
}

// For the updater, a slot with two tasks is out of date.
std::vector<Slot> without_moves(const Round& round, std::vector<Slot> slots) {
  for (Slot& slot : slots)
    std::erase_if(slot.tasks, [&](const Ref<Task>& task) { return moving_from(round, *task); });
  return slots;
}

void restart_in_slots(Round& round, RestartSupervisor& restarts, const Service& service) {
  for (const Slot& slot : slots_of(service, round.draft.tasks_of_service(service.id))) {
    for (const Ref<Task>& task : slot.tasks) {
      if (task->desired_state > TaskState::kRunning || !has_ended(round, *task)) continue;
      if (is_superfluous(round, service, slot, *task))
        round.set_desired(*task, TaskState::kShutdown);
      else
        restarts.restart(round, service, *task);
    }
  }
}

bool has_serving_task(const Slot& slot) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(),
                     [](const Ref<Task>& task) { return is_serving(task->status); });
}

// Sorts the slots: those that stay longest come first. The second task on a node comes after the
// first one of every node, so that scaling down balances the nodes. Slots without exactly one node
// are removed first (SwarmKit: replicated/slot.go).
std::vector<Slot> sorted_for_scale_down(std::vector<Slot> slots) {
  std::sort(slots.begin(), slots.end(), [](const Slot& a, const Slot& b) {
    const bool runs_a = has_serving_task(a);
    const bool runs_b = has_serving_task(b);
    return runs_a != runs_b ? runs_a : a.key.number < b.key.number;
  });
  constexpr uint64_t kNoNode = std::numeric_limits<uint64_t>::max();
  std::map<NodeId, uint64_t> copies;
  std::vector<std::pair<uint64_t, Slot>> nth_copy;
  for (Slot& slot : slots) {
    const bool has_node = slot.tasks.size() == 1 && !slot.tasks[0]->node_id.empty();
    const uint64_t nth = has_node ? ++copies[slot.tasks[0]->node_id] : kNoNode;
    nth_copy.emplace_back(nth, std::move(slot));
  }
  std::stable_sort(nth_copy.begin(), nth_copy.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<Slot> ordered;
  for (auto& [nth, slot] : nth_copy) ordered.push_back(std::move(slot));
  return ordered;
}

// Scaling to 0 is the way to stop one service. A slot with anonymous volumes then keeps its history,
// because only that says on which node they are.
void vacate_slot(Round& round, const Slot& slot, uint64_t replicas) {
  const bool keeps_history =
      replicas == 0 && std::ranges::any_of(slot.tasks, [](const Ref<Task>& task) {
        return task->status.container.has_kept_volumes;
      });
  for (const Ref<Task>& task : slot.tasks)
    round.set_desired(*task, keeps_history ? TaskState::kShutdown : TaskState::kRemove);
  if (!keeps_history || slot.tasks.back()->is_suspended) return;
  Task last = *round.draft.task(slot.tasks.back()->id);
  last.is_suspended = true;
  round.draft.put(std::move(last));
}

// New slots wait for this in a release, or a bad version could take the room of the good one.
bool awaits_first_handover(const Round& round, const Service& service,
                           const std::vector<Slot>& slots) {
  return is_rolling_out(service) && state::starts_first(round.draft, service) && !slots.empty() &&
         std::ranges::all_of(slots, [&](const Slot& slot) {
           const Task& oldest = *slot.tasks.front();
           return is_serving(oldest.status) &&
                  state::is_dirty(service, oldest, round.draft.node(oldest.node_id).get());
         });
}

// Returns the numbers that are in use afterwards.
std::set<uint64_t> fill_free_slots(Round& round, const Service& service,
                                   const std::vector<Slot>& taken, const std::vector<Slot>& free,
                                   uint64_t wanted) {
  std::set<uint64_t> numbers;
  for (const Slot& slot : taken) numbers.insert(slot.key.number);
  for (uint64_t number = 1; numbers.size() < wanted; ++number) {
    if (!numbers.insert(number).second) continue;
    // Ready, not running: an earlier task of this slot may still be stopping.
    const SlotKey key{service.id, number, NodeId()};
    Task task = new_task(round, service, key, TaskState::kReady);
    if (const auto slot = std::ranges::find(free, key, &Slot::key); slot != free.end())
      keep_untouched_version(round, service, *slot->tasks.back(), task);
    round.draft.put(std::move(task));
  }
  return numbers;
}

}  // namespace

void reconcile_replicated(Round& round, RestartSupervisor& restarts, UpdateSupervisor& updates,
                          ServiceId id) {
  updates.monitor_failures(round, *round.draft.service(id));
  finish_moves(round, *round.draft.service(id));
  finish_prefetches(round, *round.draft.service(id));
  restart_in_slots(round, restarts, *round.draft.service(id));
  restarts.restart_old_versions(round, id);
  const Ref<Service> service = round.draft.service(id);

  const uint64_t wanted = service->spec.mode.replicated->replicas.value_or(1);
  std::vector<Slot> occupied;
  std::vector<Slot> free;
  const std::vector<Slot> slots = slots_of(*service, round.draft.tasks_of_service(id));
  for (const Slot& slot : slots) {
    std::vector<Ref<Task>> tasks = restarts.updatable_tasks(round, *service, slot);
    if (tasks.empty()) {
      free.push_back(slot);
    } else {
      occupied.push_back({slot.key, std::move(tasks)});
    }
  }
  if (occupied.size() > wanted) {
    // Bound and named slots go from the top, so that those of the next deploy stay.
    if (!state::may_be_bound(*service) && service->device_bindings.empty() &&
        container_name_pattern(*service->spec.task).empty())
      occupied = sorted_for_scale_down(std::move(occupied));
    // The history goes at once, or a release would take an old failure for the state of the slot.
    for (size_t i = wanted; i < occupied.size(); ++i)
      vacate_slot(round, *std::ranges::find(slots, occupied[i].key, &Slot::key), wanted);
    occupied.resize(wanted);
  }
  updates.advance(round, *service, without_moves(round, occupied));
  if (occupied.size() < wanted && awaits_first_handover(round, *service, occupied)) return;
  const std::set<uint64_t> in_use = fill_free_slots(round, *service, occupied, free, wanted);
  // The history of a slot is removed with the slot.
  for (const Slot& slot : free) {
    if (!in_use.contains(slot.key.number)) vacate_slot(round, slot, wanted);
  }
}

}  // namespace es::orchestrator
