#include "core/scheduler/rebalancer.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "core/placement/filter.h"
#include "core/placement/ranking.h"
#include "core/scheduler/moves.h"
#include "core/state/prefetch.h"

namespace es::scheduler {
namespace {

using state::Draft;
using state::Ref;

constexpr int kMaxFlaps = 2;  // the delay doubles this often

bool is_displaced(const Ref<Task>& task) {
  return task && !task->home_node.empty() && task->home_node != task->node_id &&
         task->desired_state <= TaskState::kRunning;
}

// Compares the nodes as they would be without the moving task.
class MovePlanner {
 public:
  MovePlanner(Draft& draft, const state::Liveness& liveness, WallTime wall, Prng& prng)
      : draft_(draft), wall_(wall), prng_(prng), candidates_(draft, liveness) {}

  // Begins the move unless the service would be spread less evenly afterwards.
  bool move_home(const Service& service, const Task& task) {
    const auto from = candidates_.index_of(task.node_id);
    const auto home = candidates_.index_of(task.home_node);
    if (!from || !home || is_less_reliable(*home, *from) ||
        placement::first_failure(placement::request_for(draft_, task), node(*home)))
      return false;
    candidates_.remove(task);
    const bool is_even = placement::spread_load(task, candidates_.all(), *home) <=
                         placement::spread_load(task, candidates_.all(), *from);
    candidates_.add(task);
    if (is_even) begin_move(service, task, task.home_node);
    return is_even;
  }

  // Begins to move a task of the service that has a less loaded node, from the most loaded one. If
  // `only_to` is set, the task moves there, and only if that spreads the service more evenly.
  bool move_any(const Service& service, NodeId only_to = {}) {
    std::map<size_t, Ref<Task>> by_node;  // the tasks of a node are alike
    for (const Ref<Task>& task : draft_.tasks_of_service(service.id)) {
      const auto from = candidates_.index_of(task->node_id);
      if (from && can_move(draft_, *task)) by_node[*from] = task;
    }
    std::vector<std::pair<size_t, Ref<Task>>> tasks(by_node.begin(), by_node.end());
    std::ranges::stable_sort(tasks, std::greater(),
                             [&](const auto& one) { return load(*one.second, one.first); });
    for (const auto& [from, task] : tasks) {
      const std::optional<size_t> to = better_node(*task, from, only_to);
      if (!to) continue;
      begin_move(service, *task, node(*to).node->id);
      return true;
    }
    return false;
  }

 private:
  const placement::Candidate& node(size_t index) const { return candidates_.all()[index]; }

  bool is_less_reliable(size_t to, size_t from) const {
    return node(to).is_impaired() && !node(from).is_impaired();
  }

  std::vector<int64_t> load(const Task& task, size_t index) const {
    std::vector<int64_t> levels = placement::spread_load(task, candidates_.all(), index);
    const placement::MemoryLoad memory = placement::memory_load(task, node(index));
    levels.insert(levels.end(), {memory.is_below_limit, memory.share_millionths});
    return levels;
  }

  // Each move lowers a load, so rebalancing ends.
  std::optional<size_t> better_node(const Task& task, size_t from, NodeId only_to) {
    const placement::Request request = placement::request_for(draft_, task);
    std::optional<size_t> best;
    candidates_.remove(task);
    std::vector<int64_t> lowest =
        only_to.empty() ? load(task, from) : placement::spread_load(task, candidates_.all(), from);
    for (size_t i = 0; i < candidates_.all().size(); ++i) {
      if (!only_to.empty() && node(i).node->id != only_to) continue;
      if (is_less_reliable(i, from) || placement::first_failure(request, node(i))) continue;
      std::vector<int64_t> levels = load(task, i);
      if (levels >= lowest) continue;
      lowest = std::move(levels);
      best = i;
    }
    candidates_.add(task);
    return best;
  }

  void begin_move(const Service& service, const Task& old, NodeId to) {
    draft_.put(new_moving_task(draft_, service, old, to, TaskId::draw(prng_), wall_));
  }

  Draft& draft_;
  WallTime wall_;
  Prng& prng_;
  placement::Candidates candidates_;
};

// To move the only replica of a stop-first service back would be a second outage.
bool stays_away(const Draft& draft, const Task& task) {
  const Ref<Service> service = draft.service(task.service_id);
  return service && slot_count_of(service->spec.mode) == 1 && !state::starts_first(draft, *service);
}

void forget_home(Draft& draft, const std::set<TaskId>& tasks) {
  for (const TaskId id : tasks) {
    if (!is_displaced(draft.task(id))) continue;
    Task task = *draft.task(id);
    task.home_node = {};
    draft.put(std::move(task));
  }
}

}  // namespace

void Rebalancer::on_event(const state::Event& event) {
  std::visit([this](const auto& altered) { this->track(altered); }, event);
  room_maker_.on_event(event);
}

void Rebalancer::forget_failed_move(const state::Altered<Task>& task) {
  const Task& last = task.object();
  if (!last.replaces.empty() && task.before && task.before->desired_state <= TaskState::kRunning &&
      (task.removed() || last.desired_state == TaskState::kRemove))
    refilling_.erase({last.service_id, last.node_id});
}

void Rebalancer::track(const state::Altered<Task>& task) {
  if (is_displaced(task.before)) {
    const auto home = displaced_.find(task.before->home_node);
    if (home != displaced_.end() && home->second.erase(task.before->id) > 0 && home->second.empty())
      displaced_.erase(home);
  }
  if (is_displaced(task.after)) displaced_[task.after->home_node].insert(task.after->id);
}

void Rebalancer::track(const state::Altered<Service>& service) {
  if (service.after && service.after->is_rebalancing)
    requested_.insert(service.after->id);
  else
    requested_.erase(service.object().id);
}

void Rebalancer::track(const state::Altered<Node>& node) {
  if (node.removed()) nodes_.erase(node.before->id);
}

void Rebalancer::restore(const state::Tables& tables) {
  for (const auto& [id, task] : tables.rows<Task>()) track(state::Altered<Task>{{}, task});
  for (const auto& [id, one] : tables.rows<Service>()) track(state::Altered<Service>{{}, one});
}

void Rebalancer::observe(const state::Liveness& liveness, Instant now) {
  for (const NodeId id :
       liveness.changed_since(std::exchange(seen_liveness_changes_, liveness.changes()))) {
    Stability& node = nodes_[id];
    const NodeState state = liveness.of(id);
    node.ready_since = state == NodeState::kReady ? now : kNever;
    if (state == NodeState::kReady && std::exchange(node.is_down, false)) node.returned_at = now;
    if (state != NodeState::kDown || std::exchange(node.is_down, true)) continue;
    const bool flaps = node.returned_at != kNever && now < node.returned_at + kFlapWindow;
    node.flaps = flaps ? std::min(node.flaps + 1, kMaxFlaps) : 0;
  }
}

Instant Rebalancer::stable_at(NodeId id, const ReschedulePolicy& policy) const {
  const auto node = nodes_.find(id);
  if (node == nodes_.end() || node->second.ready_since == kNever) return kNever;
  return node->second.ready_since + policy.rebalance_delay * (int64_t{1} << node->second.flaps);
}

Instant Rebalancer::run(Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
                        Prng& prng) {
  if (!std::exchange(is_started_, true)) restore(draft.base());
  observe(liveness, now);
  draft.each_change([this]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Task>) this->forget_failed_move(altered);
  });
  if (now < move_deadline_ && is_settled(draft, liveness, moving_)) move_deadline_ = {};
  const bool is_moving = now < move_deadline_;
  const Instant due = room_maker_.run(draft, liveness, now, wall, prng, !is_moving);
  if (room_maker_.is_busy()) return due;
  return earlier(earlier(due, is_moving ? move_deadline_ : kNever),
                 spread(draft, liveness, now, wall, prng));
}

Instant Rebalancer::spread(Draft& draft, const state::Liveness& liveness, Instant now,
                           WallTime wall, Prng& prng) {
  if (displaced_.empty() && requested_.empty() && refilling_.empty()) return kNever;

  // Ending a drain or a pause moves nothing.
  for (const auto& [id, tasks] : displaced_) {
    const Ref<Node> home = draft.node(id);
    if (!home || home->spec.availability != NodeAvailability::kActive) forget_home(draft, tasks);
  }
  if (now < move_deadline_) return move_deadline_;

  std::optional<MovePlanner> planner;  // it costs as much as the nodes are many
  std::map<ServiceId, bool> settled;
  // Returns true if `plan` has begun a move.
  const auto try_move = [&](ServiceId id, const auto& plan) {
    const Ref<Service> service = draft.service(id);
    if (!service || is_updating(*service)) return false;
    if (!settled.contains(id)) settled[id] = is_settled(draft, liveness, id);
    if (!settled[id]) return false;
    if (!planner) planner.emplace(draft, liveness, wall, prng);
    if (!plan(*service)) return false;
    moving_ = id;
    move_deadline_ = now + kMoveTimeout;
    return true;
  };

  for (const ServiceId id : requested_) {
    const auto move_or_finish = [&](const Service& service) {
      if (!service.is_rebalancing) return false;
      if (planner->move_any(service)) return true;
      Service balanced = service;
      balanced.is_rebalancing = false;
      draft.put(std::move(balanced));
      return false;
    };
    if (try_move(id, move_or_finish)) return move_deadline_;
  }
  Instant next = kNever;
  const ReschedulePolicy policy = draft.reschedule_policy();
  for (const auto& [home, tasks] : displaced_) {
    if (const Instant due = stable_at(home, policy); now < due) {
      next = earlier(next, due);
      continue;
    }
    for (const TaskId id : tasks) {
      const Ref<Task> task = draft.task(id);
      if (!is_displaced(task) || !can_move(draft, *task)) continue;
      if (stays_away(draft, *task)) {
        forget_home(draft, {id});
        continue;
      }
      const auto move = [&](const Service& service) { return planner->move_home(service, *task); };
      if (!try_move(task->service_id, move)) continue;
      refilling_.emplace(task->service_id, home);
      return move_deadline_;
    }
  }
  for (const auto& [id, home] : std::set(refilling_)) {
    const auto refill = [&, to = home](const Service& service) {
      return planner->move_any(service, to);
    };
    // It ends with the first attempt that moves nothing.
    if (now >= stable_at(home, policy) && try_move(id, refill)) return move_deadline_;
    refilling_.erase({id, home});
  }
  return next;
}

}  // namespace es::scheduler
