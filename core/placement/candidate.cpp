#include "core/placement/candidate.h"

#include <algorithm>
#include <set>
#include <span>
#include <tuple>
#include <type_traits>

#include "core/model/restart_policy.h"
#include "core/placement/data_group.h"
#include "core/state/data_paths.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::placement {

namespace {

// After a failover, the hold ends when the slot has had its first task on the node.
void add_standby(const state::Draft& draft, const VolumeCopy& copy, Candidate& candidate) {
  for (const VolumeClaim& claim : copy.claims) {
    const state::Ref<Service> service = draft.service_by_name(claim.service);
    const auto is_here = [&](const state::Ref<Task>& task) {
      return task->slot == claim.slot && task->node_id == candidate.node->id &&
             (state::holds_reservation(*task) ||
              (task->node_id == copy.node_id &&
               task->meta.created_index >= copy.meta.created_index));
    };
    if (service && !is_suspended(*service) && claim.slot <= slot_count_of(service->spec.mode) &&
        state::reserves_resources(*service->spec.task) &&
        std::ranges::count(candidate.standby, claim, &Standby::slot) == 0 &&
        std::ranges::none_of(draft.tasks_of_service(service->id), is_here))
      candidate.standby.push_back({claim, service->spec.task->resources.reservations, true});
  }
}

Candidate committed_candidate(const state::Draft& draft, const state::Ref<Node>& node,
                              NodeState state) {
  Candidate candidate{node, state, state::allocatable(*node), &draft.base().usage_of(node->id), {}};
  state::subtract(candidate.free, candidate.committed->reserved);
  candidate.cluster = draft.cluster();
  for (const state::Ref<VolumeCopy>& listed : draft.base().copies_mirrored_on(node->id)) {
    state::Ref<VolumeCopy> copy = draft.find<VolumeCopy>(listed->id);
    if (!copy || copy->state == CopyState::kAbandoned)
      copy = listed;  // this draft may have promoted it
    const VolumeMirror* const mirror = copy->mirror_on(node->id);
    if (mirror != nullptr && mirror->id == copy->failover.mirror)
      add_standby(draft, *copy, candidate);
  }
  for (const state::Ref<VolumeCopy>& copy : draft.base().copies_on(node->id)) {
    if (copy->failed_over && copy->failover.epoch == 0) add_standby(draft, *copy, candidate);
  }
  return candidate;
}

// Returns the smaller or the larger of each part.
template <class Choose>
Resources combined(Resources first, const Resources& second, const Choose& choose) {
  first.cpu_nano = choose(first.cpu_nano, second.cpu_nano);
  first.memory_bytes = choose(first.memory_bytes, second.memory_bytes);
  for (const auto& [kind, count] : second.generic) first.generic.try_emplace(kind, 0);
  for (auto& [kind, count] : first.generic)
    count = choose(count, second.generic.contains(kind) ? second.generic.at(kind) : 0);
  std::erase_if(first.generic, [](const auto& one) { return one.second == 0; });
  return first;
}
Resources max_of(const Resources& a, const Resources& b) {
  return combined(a, b, std::ranges::max);
}
Resources min_of(const Resources& a, const Resources& b) {
  return combined(a, b, std::ranges::min);
}

// Returns what `whole` has more than `part`.
Resources rest_of(Resources whole, const Resources& part) {
  state::subtract(whole, part);
  return max_of(whole, {});
}

// A task that runs for ever would not give the room back.
bool may_borrow_from(const Service& service, const Task& task) {
  return task.service_id != service.id &&
         (is_of_job(task) || task.spec->restart.condition != RestartCondition::kAny) &&
         shares_data(*service.spec.task, *task.spec);
}

// Returns what a slot of the service needs now, or would need after a rollback.
Resources needed_room(const Service& service) {
  const Resources& now = service.spec.task->resources.reservations;
  if (!service.previous_spec ||
      !(is_in_state(service, UpdateState::kUpdating) || is_rolling_out(service)))
    return now;
  return max_of(now, service.previous_spec->task->resources.reservations);
}

// Room that a task has had on a node.
struct FormerRoom {
  Resources resources;
  uint64_t left_at = 0;  // The log index at which the task has last changed; 0 without a task.
};

// A slot whose data is on a node, and that needs more room there than its tasks hold.
struct VacantSlot {
  size_t node_index = 0;
  Standby room;        // Its resources are those parts of the next two that nobody has taken.
  FormerRoom last;     // What its last task had.
  FormerRoom earlier;  // What an earlier task had beyond that, as for a rollback.
  Resources released;  // What the draft has released of its tasks, and the tables still count.
  bool is_displaced = false;
};

// An update may shut down the slot's newest task long before it creates the next, for example when a
// release replaces another.
bool awaits_next_version(const Service& service, std::span<const state::Ref<Task>> tasks) {
  if (tasks.empty() || is_suspended(service)) return false;
  const Task& newest =
      **std::ranges::max_element(tasks, {}, [](const auto& task) { return creation_index(*task); });
  return !is_of_job(newest) && newest.desired_state >= TaskState::kShutdown &&
         (newest.status.state == TaskState::kShutdown ||
          newest.status.state == TaskState::kPending);
}

// `tasks` are those of the slot. It keeps no more than one of them had, or a reservation that can
// never be met would close the node to all other tasks.
std::optional<VacantSlot> vacancy_of(const state::Draft& draft, const state::Ref<Service>& service,
                                     uint64_t slot, std::span<const state::Ref<Task>> tasks,
                                     NodeId node) {
  const bool is_stopped = service->stopped_by == StoppedBy::kRelease;
  bool will_return = is_stopped && tasks.empty();
  state::Ref<Task> last;
  Resources held, largest;
  VacantSlot vacant;
  for (const state::Ref<Task>& task : tasks) {
    // A successor that has been rejected stays `ready` until its restart delay is over.
    will_return = will_return || state::needs_node(*task) ||
                  task->desired_state == TaskState::kReady || (is_stopped && task->is_suspended);
    if (task->node_id != node || state::needs_node(*task)) continue;
    largest = max_of(largest, task->spec->resources.reservations);
    if (state::holds_reservation(*task)) {
      state::add(held, task->spec->resources.reservations);
      will_return = true;
    } else if (const state::Ref<Task> committed = draft.base().task(task->id)) {
      if (state::holds_reservation(*committed))
        state::add(vacant.released, task->spec->resources.reservations);
    }
    if (!last || creation_index(*task) > creation_index(*last)) last = task;
  }
  if (!will_return && !awaits_next_version(*service, tasks)) return std::nullopt;
  Resources needed = needed_room(*service);
  const SlotVersion* const version = version_of_slot(*service, {slot, {}});
  if (version != nullptr) needed = max_of(needed, version->spec->resources.reservations);
  if (is_stopped) vacant.room.stopped = service;
  if (!last) {
    vacant.last.resources = version != nullptr ? version->spec->resources.reservations : needed;
    return vacant;
  }
  const Resources whole = rest_of(min_of(needed, largest), held);
  if (whole == Resources()) return std::nullopt;
  const Resources& last_had = last->spec->resources.reservations;
  vacant.last = {rest_of(min_of(needed, last_had), held), last->meta.version.index};
  vacant.earlier.resources = rest_of(whole, vacant.last.resources);
  for (const state::Ref<Task>& task : tasks) {
    if (task->node_id == node &&
        rest_of(task->spec->resources.reservations, last_had) != Resources())
      vacant.earlier.left_at = std::max(vacant.earlier.left_at, task->meta.version.index);
  }
  vacant.earlier.left_at = std::min(vacant.earlier.left_at, vacant.last.left_at);
  return vacant;
}

// Returns what the steps among `tasks` hold that may use the room of the service.
Resources borrowed_from(const Service& service, const std::vector<state::Ref<Task>>& tasks) {
  Resources sum;
  for (const state::Ref<Task>& task : tasks) {
    if (state::holds_reservation(*task) && may_borrow_from(service, *task))
      state::add(sum, task->spec->resources.reservations);
  }
  return sum;
}

bool is_pruned(const state::Draft& draft, const Service& service, ReleasePhase phase) {
  return std::ranges::any_of(draft.all<StackRelease>(), [&](const state::Ref<StackRelease>& one) {
    return one->phase == phase && std::ranges::count(one->pruned, service.spec.name) > 0;
  });
}

std::vector<VacantSlot> vacant_slots(const state::Draft& draft, const std::vector<Candidate>& all) {
  std::map<ServiceId, std::set<std::pair<uint64_t, size_t>>> homes;  // slots and their nodes
  for (size_t i = 0; i < all.size(); ++i) {
    for (const state::Ref<VolumeCopy>& listed : draft.base().copies_on(all[i].node->id)) {
      const state::Ref<VolumeCopy> copy = draft.find<VolumeCopy>(listed->id);
      if (!copy || copy->state != CopyState::kBound) continue;
      for (const VolumeClaim& claim : copy->claims) {
        const state::Ref<Service> service = draft.service_by_name(claim.service);
        if (service && needed_room(*service) != Resources() && state::may_be_bound(*service) &&
            claim.slot <= slot_count_of(service->spec.mode))
          homes[service->id].emplace(claim.slot, i);
      }
    }
  }
  std::vector<VacantSlot> found;
  for (const auto& [id, slots] : homes) {
    const state::Ref<Service> service = draft.service(id);
    // A service that a release prunes gives its room up. If the release fails, the service comes
    // after the slots that have kept theirs.
    if (service->stopped_by == StoppedBy::kRelease &&
        is_pruned(draft, *service, ReleasePhase::kUpdating))
      continue;
    const std::vector<state::Ref<Task>> tasks = draft.tasks_of_service(id);
    for (const auto& [slot, index] : slots) {
      const auto own =
          std::ranges::equal_range(tasks, slot, {}, [](const auto& task) { return task->slot; });
      auto vacant = vacancy_of(draft, service, slot, {own.begin(), own.end()}, all[index].node->id);
      if (!vacant) continue;
      if (is_pruned(draft, *service, ReleasePhase::kRollingBack))
        vacant->last.left_at = vacant->earlier.left_at = 0;
      vacant->node_index = index;
      vacant->room.slot = {service->spec.name, slot};
      found.push_back(std::move(*vacant));
    }
  }
  return found;
}

// A slot keeps room only if nobody has taken it, as may happen while a stack is stopped. Otherwise, it
// would keep its neighbours from restarting in their own room. So the room goes to whoever had it last.
void share_out_free_room(const state::Draft& draft, const std::vector<Candidate>& all,
                         std::vector<VacantSlot>& slots) {
  std::vector<std::pair<VacantSlot*, const FormerRoom*>> claims;
  for (VacantSlot& one : slots)
    claims.insert(claims.end(), {{&one, &one.last}, {&one, &one.earlier}});
  std::ranges::stable_sort(claims, std::greater(),
                           [](const auto& claim) { return claim.second->left_at; });
  std::map<size_t, Resources> kept;  // by the index of the node
  for (const auto& [vacant, former] : claims) {
    if (vacant->is_displaced || former->resources == Resources()) continue;
    const Candidate& node = all[vacant->node_index];
    // What a step has borrowed is not lost.
    Resources free = node.free;
    state::add(free, borrowed_from(*draft.service_by_name(vacant->room.slot.service),
                                   draft.base().tasks_of_node(node.node->id)));
    const Resources wanted = rest_of(former->resources, vacant->released);
    vacant->is_displaced = !state::fits(free, kept[vacant->node_index], wanted);
    if (vacant->is_displaced) continue;
    state::add(kept[vacant->node_index], wanted);
    state::add(vacant->room.resources, former->resources);
    vacant->released = rest_of(vacant->released, former->resources);
  }
}

// Returns the expected memory of the slots whose volumes are moving to each node. A move takes long,
// and whatever is placed meanwhile would else be drawn to the same empty node.
std::map<NodeId, int64_t> arriving_bytes(const state::Draft& draft) {
  std::map<NodeId, int64_t> bytes;
  std::vector<VolumeClaim> counted;
  for (const state::Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) {
    if (!copy->move) continue;
    for (const VolumeClaim& claim : copy->claims) {
      const state::Ref<Service> service = draft.service_by_name(claim.service);
      if (!service || std::ranges::contains(counted, claim)) continue;
      counted.push_back(claim);
      bytes[copy->move->to] +=
          state::expected_memory_bytes(state::new_task_of(*service, {}, {}), draft.cluster().get());
    }
  }
  return bytes;
}

}  // namespace

Candidate candidate_without(const state::Draft& draft, const state::Ref<Node>& node,
                            const Task& task) {
  Candidate candidate = committed_candidate(draft, node, NodeState::kReady);
  candidate.has_inventory = true;
  const state::Ref<Task> committed = draft.base().task(task.id);
  if (committed && committed->node_id == node->id) candidate.drafted.remove(*committed);
  return candidate;
}

bool may_change_kept_room(const state::Altered<Service>& service) {
  if (!service.before || !state::may_be_bound(*service.before)) return false;
  const auto inputs_of = [](const Service& one) {
    return std::tuple(one.spec_version, is_update_in_progress(one), is_rolling_out(one),
                      one.stopped_by, slot_count_of(one.spec.mode));
  };
  return !service.after || inputs_of(*service.before) != inputs_of(*service.after);
}

Resources Candidate::free_for(const Task& task) const {
  Resources left = free;
  for (const Standby& kept : standby) {
    if (kept.slot != VolumeClaim{task.service_name, task.slot} &&
        !(kept.stopped && may_borrow_from(*kept.stopped, task)))
      state::subtract(left, kept.resources);
  }
  return left;
}

Resources Candidate::room_for(const Task& task) const {
  Resources left = free_for(task);
  state::subtract(left, drafted.reserved);
  return left;
}

void Candidate::add(const Task& task) {
  drafted.add(task);
  if (!state::holds_reservation(task)) return;
  for (Standby& one : standby) {
    if (one.slot == VolumeClaim{task.service_name, task.slot})
      one.resources = rest_of(one.resources, task.spec->resources.reservations);
  }
  std::erase_if(standby, [](const Standby& one) { return one.resources == Resources(); });
}

Candidates::Candidates(const state::Draft& draft, const state::Liveness& liveness) {
  std::vector<state::Ref<Node>> ready = draft.nodes();
  for (const state::Ref<Node>& node : ready) {
    if (!state::runs_tasks(*node)) continue;
    Candidate candidate = committed_candidate(draft, node, liveness.of(node->id));
    candidate.has_inventory = liveness.has_inventory(node->id);
    all_.push_back(std::move(candidate));
  }
  std::erase_if(ready,
                [&](const auto& node) { return liveness.of(node->id) != NodeState::kReady; });
  for (Candidate& candidate : all_)
    candidate.is_isolated = state::is_isolated(*candidate.node, ready);
  std::sort(all_.begin(), all_.end(), [](const Candidate& a, const Candidate& b) {
    return std::tie(a.node->meta.created_index, a.node->id) <
           std::tie(b.node->meta.created_index, b.node->id);
  });
  for (size_t i = 0; i < all_.size(); ++i) indexes_[all_[i].node->id] = i;
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Task>) {
      if (altered.before) remove(*altered.before);
      if (altered.after) add(*altered.after);
    }
  });
  keep_room_of_tied_slots(draft);
  for (const auto& [node, bytes] : arriving_bytes(draft)) {
    if (const auto index = index_of(node)) all_[*index].drafted.specified_memory_bytes += bytes;
  }
}

void Candidates::keep_room_of_tied_slots(const state::Draft& draft) {
  std::vector<VacantSlot> slots = vacant_slots(draft, all_);
  std::erase_if(slots, [&](const VacantSlot& one) {
    return std::ranges::count(all_[one.node_index].standby, one.room.slot, &Standby::slot) > 0;
  });
  std::ranges::stable_sort(slots, std::greater(), [](const auto& one) { return one.last.left_at; });
  share_out_free_room(draft, all_, slots);
  std::map<size_t, Resources> lent;  // by the index of the node
  for (VacantSlot& vacant : slots) {
    if (vacant.room.resources == Resources()) continue;
    Candidate& node = all_[vacant.node_index];
    // What a step holds need not be kept a second time.
    const Service& service = *draft.service_by_name(vacant.room.slot.service);
    const Resources borrowed = rest_of(borrowed_from(service, draft.tasks_of_node(node.node->id)),
                                       lent[vacant.node_index]);
    state::add(lent[vacant.node_index], min_of(borrowed, vacant.room.resources));
    vacant.room.resources = rest_of(vacant.room.resources, borrowed);
    node.standby.push_back(std::move(vacant.room));
  }
}

void Candidates::keep(NodeId node, Standby room) {
  if (const auto index = index_of(node)) all_[*index].standby.push_back(std::move(room));
}

Candidates Candidates::with_unlimited_resources() const {
  constexpr int64_t kUnlimited = INT64_MAX / 2;
  Candidates unlimited = *this;
  for (Candidate& one : unlimited.all_) {
    one.free.cpu_nano = one.free.memory_bytes = kUnlimited;
    for (auto& [kind, count] : one.free.generic) count = kUnlimited;
  }
  return unlimited;
}

std::optional<size_t> Candidates::index_of(NodeId node) const {
  const auto it = indexes_.find(node);
  return it == indexes_.end() ? std::nullopt : std::optional(it->second);
}

void Candidates::add(const Task& task) {
  if (const auto index = index_of(task.node_id)) all_[*index].add(task);
}

void Candidates::remove(const Task& task) {
  if (const auto index = index_of(task.node_id)) all_[*index].drafted.remove(task);
}

}  // namespace es::placement
