#include "core/scheduler/room_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "core/model/dependency.h"
#include "core/model/host_path.h"
#include "core/placement/ranking.h"
#include "core/scheduler/moves.h"
#include "core/scheduler/node_filter.h"
#include "core/state/reservations.h"

namespace es::scheduler {

namespace {

using placement::Candidate, placement::Request, state::Draft, state::Ref;

// Bounds the time of one search to some tens of milliseconds on a board. Seven nodes with forty tasks
// need less, even if there is no plan.
constexpr size_t kMaxFitChecks = 20'000;

// A new task would wait for a dependency that the old one has found long ago.
bool are_dependencies_met(const Draft& draft, const TaskSpec& spec) {
  return std::ranges::all_of(dependencies_of(spec.container.labels), [&](const Dependency& one) {
    const Ref<Service> other = draft.service_by_name(one.service);
    if (!other || other->is_skipped) return true;
    Ref<Task> newest;
    for (const Ref<Task>& task : draft.tasks_of_service(other->id)) {
      if (is_serving(task->status) && task->desired_state == TaskState::kRunning)
        return one.condition != DependencyCondition::kCompleted;
      if (!newest || creation_index(*task) > creation_index(*newest)) newest = task;
    }
    return newest && newest->status.state == TaskState::kComplete &&
           one.condition != DependencyCondition::kHealthy;
  });
}

// How hard a search tries. A later effort is only made if the earlier ones have found nothing.
enum class Effort : uint8_t {
  kSpread,   // A task moves to the node that the scheduler would choose.
  kBestFit,  // It moves to the node on which it leaves the least memory.
  kChain,    // Further tasks may move to make room for it, but none for those.
};

class RoomSearch {
 public:
  RoomSearch(const Draft& draft, const state::Liveness& liveness, placement::Candidates candidates,
             const std::vector<Ref<Task>>& movable)
      : draft_(draft), liveness_(liveness), candidates_(std::move(candidates)) {
    for (const Ref<Task>& task : movable) {
      if (const auto index = candidates_.index_of(task->node_id)) movable_[*index].push_back(task);
    }
  }

  std::optional<RoomPlan> run(const Task& task) {
    const Request request = placement::request_for(draft_, task);
    std::vector<size_t> targets = possible_nodes(draft_, liveness_, candidates_, task);
    sort_by_free_memory(targets, task);
    std::optional<RoomPlan> best;
    for (const Effort effort : {Effort::kSpread, Effort::kBestFit, Effort::kChain}) {
      for (const size_t target : targets) {
        // The task may need room for the services that share its node, too.
        const auto is_placed = [&] {
          if (!fits(request, target)) return false;
          checks_left_ -= std::min(checks_left_, candidates_.all().size());
          const NodeFilter filter(draft_, liveness_, candidates_, false);
          return std::ranges::count(filter.filter_nodes(task).passing, target) > 0;
        };
        if (!make_room(task, target, effort, is_placed)) continue;
        if (!best || moves_.size() < best->moves.size())
          best = RoomPlan{node(target).node->id, moves_};
        undo_moves(0);
      }
      if (best) break;
    }
    return best;
  }

 private:
  const Candidate& node(size_t index) const { return candidates_.all()[index]; }

  void sort_by_free_memory(std::vector<size_t>& indexes, const Task& task) const {
    std::ranges::stable_sort(indexes, std::greater(),
                             [&](size_t i) { return node(i).room_for(task).memory_bytes; });
  }

  bool fits(const Request& request, size_t index) {
    if (checks_left_ == 0) return false;
    --checks_left_;
    return !placement::first_failure(request, node(index));
  }

  bool has_moved(const Task& task) const {
    return std::ranges::any_of(moves_, [&](const auto& one) { return one.task->id == task.id; });
  }

  bool fits_if_emptied(const Task& task, size_t index) {
    Resources room = node(index).room_for(task);
    for (const Ref<Task>& one : movable_[index]) {
      if (!has_moved(*one)) state::add(room, one->spec->resources.reservations);
    }
    return state::fits(room, {}, task.spec->resources.reservations);
  }

  // Returns the smallest task that leaves enough room by itself, or else the largest that helps.
  Ref<Task> next_to_move(const Task& task, size_t index, const std::set<TaskId>& tried) {
    const Resources& wanted = task.spec->resources.reservations;
    const Resources room = node(index).room_for(task);
    Ref<Task> best;
    std::tuple<bool, int64_t, int64_t> best_rank;
    for (const Ref<Task>& one : movable_[index]) {
      const Resources& its = one->spec->resources.reservations;
      const bool helps = (its.memory_bytes > 0 && wanted.memory_bytes > room.memory_bytes) ||
                         (its.cpu_nano > 0 && wanted.cpu_nano > room.cpu_nano) ||
                         (!its.generic.empty() && !wanted.generic.empty()) ||
                         state::fits(room, {}, wanted);
      if (!helps || tried.contains(one->id) || has_moved(*one)) continue;
      Resources freed = room;
      state::add(freed, its);
      const auto rank = state::fits(freed, {}, wanted)
                            ? std::tuple(false, its.memory_bytes, its.cpu_nano)
                            : std::tuple(true, -its.memory_bytes, -its.cpu_nano);
      if (best && rank >= best_rank) continue;
      best = one;
      best_rank = rank;
    }
    return best;
  }

  // Moves tasks from the node until `is_done`. Returns false, without a change, if that fails.
  template <class IsDone>
  bool make_room(const Task& task, size_t index, Effort effort, const IsDone& is_done) {
    if (!fits_if_emptied(task, index)) return false;
    const size_t earlier_count = moves_.size();
    emptying_.push_back(index);
    bool has_room = is_done();
    for (std::set<TaskId> tried; !has_room && checks_left_ > 0;) {
      const Ref<Task> next = next_to_move(task, index, tried);
      if (!next) break;
      tried.insert(next->id);
      if (move_away(next, index, effort)) has_room = is_done();
    }
    emptying_.pop_back();
    if (has_room && moves_.size() <= kMaxMovesPerPlan) return true;
    undo_moves(earlier_count);
    return false;
  }

  // The scheduler could create a missing directory, but the task must find what it has read so far.
  bool may_go_to(const Task& task, size_t from, size_t to) const {
    if (std::ranges::count(emptying_, to) > 0) return false;
    if (node(to).is_impaired() && !node(from).is_impaired()) return false;
    return std::ranges::all_of(bind_sources(*task.spec), [&](const BindSource& source) {
      const HostPath* const found = find_path(liveness_.paths_of(node(to).node->id), source.path);
      return found != nullptr && found->kind != HostPathKind::kMissing;
    });
  }

  bool move_away(const Ref<Task>& task, size_t from, Effort effort);
  std::optional<size_t> best_destination(const Request& request, const std::vector<size_t>& others,
                                         Effort effort);

  void undo_moves(size_t kept_count) {
    for (; moves_.size() > kept_count; moves_.pop_back()) {
      candidates_.remove(assigned_to(*moves_.back().task, moves_.back().to));
      candidates_.add(*moves_.back().task);
    }
  }

  const Draft& draft_;
  const state::Liveness& liveness_;
  placement::Candidates candidates_;                  // as they are after `moves_`
  std::map<size_t, std::vector<Ref<Task>>> movable_;  // by the index of their node
  std::map<TaskId, Request> requests_;                // of the tasks that were tried
  std::vector<PlannedMove> moves_;
  std::vector<size_t> emptying_;  // No task moves to a node on which room is being made.
  size_t checks_left_ = kMaxFitChecks;
};

std::optional<size_t> RoomSearch::best_destination(const Request& request,
                                                   const std::vector<size_t>& others,
                                                   Effort effort) {
  const Task& task = request.task;
  std::optional<std::tuple<std::vector<int64_t>, placement::MemoryLoad, size_t>> best;
  for (const size_t to : others) {
    if (!fits(request, to)) continue;
    placement::MemoryLoad load = placement::memory_load(task, node(to));
    if (effort != Effort::kSpread) load.share_millionths = node(to).room_for(task).memory_bytes;
    auto rank = std::tuple(placement::spread_load(task, candidates_.all(), to), load, to);
    if (!best || rank < *best) best = std::move(rank);
  }
  return best ? std::optional(std::get<2>(*best)) : std::nullopt;
}

bool RoomSearch::move_away(const Ref<Task>& task, size_t from, Effort effort) {
  if (!requests_.contains(task->id))
    requests_.emplace(task->id, placement::request_for(draft_, *task));
  const Request& request = requests_.at(task->id);
  std::vector<size_t> others;
  for (size_t to = 0; to < candidates_.all().size(); ++to) {
    if (may_go_to(*task, from, to)) others.push_back(to);
  }
  std::optional<size_t> best = best_destination(request, others, effort);
  if (!best && effort == Effort::kChain) {
    sort_by_free_memory(others, *task);
    for (const size_t to : others) {
      if (best || placement::first_failure(request, node(to), {placement::Filter::kResources}))
        continue;
      if (make_room(*task, to, Effort::kBestFit, [&] { return fits(request, to); })) best = to;
    }
  }
  if (!best) return false;
  moves_.push_back({task, node(*best).node->id});
  apply_move(candidates_, moves_.back());
  return true;
}

}  // namespace

std::vector<size_t> possible_nodes(const Draft& draft, const state::Liveness& liveness,
                                   const placement::Candidates& candidates, const Task& task) {
  const placement::Candidates unlimited = candidates.with_unlimited_resources();
  return NodeFilter(draft, liveness, unlimited, false).filter_nodes(task).passing;
}

bool may_move_for_room(const Task& task) {
  return state::reserves_resources(*task.spec) && task.host_ports.empty() &&
         !is_attached_to(*task.spec, kHostNetwork);
}

std::vector<Ref<Task>> movable_tasks(const Draft& draft, const state::Liveness& liveness) {
  std::vector<Ref<Task>> movable;
  // This level cannot store that a move has failed, so the move would be repeated for ever.
  if (draft.base().cluster() && draft.base().feature_level() == kMinFeatureLevel) return movable;
  for (const Ref<Service>& service : draft.services()) {
    if (!service->spec.mode.replicated || !state::reserves_resources(*service->spec.task) ||
        is_updating(*service) || is_rolling_out(*service) || is_suspended(*service) ||
        service->failed_move_version == service->spec_version ||
        !is_settled(draft, liveness, service->id) ||
        !are_dependencies_met(draft, *service->spec.task))
      continue;
    for (const Ref<Task>& task : draft.tasks_of_service(service->id)) {
      if (!can_move(draft, *task) || !may_move_for_room(*task) ||
          liveness.of(task->node_id) != NodeState::kReady)
        continue;
      movable.push_back(task);
      if (task->spec->placement == service->spec.task->placement) continue;
      // An update of only the constraints leaves a task as it is, but its successor has the new ones.
      Task current = *task;
      current.spec.own().placement = service->spec.task->placement;
      movable.back() = std::make_shared<const Task>(std::move(current));
    }
  }
  return movable;
}

std::optional<RoomPlan> plan_room(const Draft& draft, const state::Liveness& liveness,
                                  const placement::Candidates& candidates, const Task& task,
                                  const std::vector<Ref<Task>>& movable) {
  return RoomSearch(draft, liveness, candidates, movable).run(task);
}

Task assigned_to(Task task, NodeId node) {
  task.node_id = node;
  task.status.state = TaskState::kAssigned;
  return task;
}

void apply_move(placement::Candidates& candidates, const PlannedMove& move) {
  candidates.remove(*move.task);
  candidates.add(assigned_to(*move.task, move.to));
}

}  // namespace es::scheduler
