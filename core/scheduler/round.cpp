#include "core/scheduler/round.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/text.h"
#include "core/placement/ranking.h"
#include "core/placement/source_check.h"
#include "core/state/affinity.h"
#include "core/state/device_bindings.h"
#include "core/state/prefetch.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/binding.h"

namespace es::scheduler {

using placement::PendingReason, state::Draft, state::Ref, state::TaskGroup;

namespace {

// Returns true if the choice of a node has changed nothing but the task's node.
bool is_interchangeable(const Draft& draft, const Task& task) {
  return state::reserves_resources(*task.spec) && task.host_ports.empty() &&
         !mounts_named_volume(*task.spec) && !has_bind_sources(*task.spec) &&
         !names_devices(*task.spec) && !state::has_affinity(draft, task) &&
         !draft.task(task.id)->status.container.has_kept_volumes;
}

// Returns the slots whose task has just released its room on a node that is up.
std::set<std::pair<ServiceId, uint64_t>> vacated_slots(const Draft& draft,
                                                       const state::Liveness& liveness) {
  std::set<std::pair<ServiceId, uint64_t>> slots;
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Task>) {
      if (altered.before && altered.after && state::holds_reservation(*altered.before) &&
          !state::holds_reservation(*altered.after) &&
          liveness.of(altered.before->node_id) == NodeState::kReady)
        slots.emplace(altered.before->service_id, altered.before->slot);
    }
  });
  return slots;
}

}  // namespace

Round::Round(Draft& draft, const state::Liveness& liveness, const FailureTracker& failures,
             Instant now, WallTime wall, bool awaits_reports, const RoomMoves& moves)
    : draft_(draft),
      liveness_(liveness),
      failures_(failures),
      moves_(moves),
      now_(now),
      wall_(wall),
      candidates_(draft, liveness),
      filter_(draft, liveness, candidates_, awaits_reports) {
  for (const auto& [node, room] : moves.ways_back) candidates_.keep(node, room);
}

// The spread does not count a task that runs only until its successor has its image. Call this
// once for a service.
void Round::discount_prefetches(ServiceId id) {
  const Ref<Service> service = draft_.service(id);
  if (!service) return;
  for (const state::Prefetch& one : state::prefetches_of(draft_, *service)) {
    Task stopping = *one.old;
    stopping.desired_state = TaskState::kShutdown;
    candidates_.remove(*one.old);
    candidates_.add(stopping);
  }
}

// A slot whose task has just ended goes before all others, or a restart or an update would give its
// room, its ports or its devices to any task that waits for them. Then come the tasks with only one
// possible node, the first tasks of services that have none, and the largest.
void Round::sort_by_priority(std::vector<Waiting>& tasks,
                             const state::Successors& successors) const {
  const auto vacated = vacated_slots(draft_, liveness_);
  const Ref<Cluster> cluster = draft_.cluster();
  using Priority = std::tuple<bool, bool, bool, bool, int64_t, int64_t>;
  std::vector<std::pair<Priority, Waiting>> ranked;
  std::ranges::sort(tasks, {}, [](const Waiting& one) {
    return std::tuple(creation_index(*one.task), one.task->service_id, one.task->slot,
                      one.task->id);
  });
  std::set<ServiceId> seen;
  for (Waiting& one : tasks) {
    const Task& task = *one.task;
    const bool returns =
        vacated.contains({task.service_id, task.slot}) || placement::reclaims_devices(draft_, task);
    const bool is_first =
        seen.insert(task.service_id).second &&
        std::ranges::none_of(candidates_.all(), [&](const placement::Candidate& node) {
          return node.count_of(task.service_id) > 0;
        });
    ranked.push_back(
        {{!returns, !returns && !successors.contains({task.service_id, task.id}), !one.has_one_node,
          !is_first, -state::expected_memory_bytes(task, cluster.get()),
          -task.spec->resources.reservations.cpu_nano},
         std::move(one)});
  }
  std::ranges::stable_sort(ranked, {}, &std::pair<Priority, Waiting>::first);
  for (size_t i = 0; i < ranked.size(); ++i) tasks[i] = std::move(ranked[i].second);
}

// Returns false if no node passes.
bool Round::place(const Task& task) {
  const std::vector<size_t> passing = filter_.filter_nodes(task).passing;
  if (passing.empty()) return false;
  const auto failures = [&](NodeId node) {
    const size_t count = failures_.count(task.service_id, task.spec_version, node, now_);
    return count < kFailureThreshold ? 0 : count;
  };
  Task assigned = task;
  assigned.node_id =
      candidates_.all()[placement::best_candidate(task, candidates_.all(), passing, failures)]
          .node->id;
  assigned.status = TaskStatus{
      .timestamp = wall_,
      .state = TaskState::kAssigned,
      .message = task.node_id.empty() ? "scheduler assigned task to node"
                                      : "scheduler confirmed task can run on preassigned node",
      .err = {},
      .container = {},
      .restarts = task.status.restarts};
  filter_.note_kept_volumes(assigned);
  const auto created =
      placement::SourceCheck(draft_, liveness_, candidates_, task).created_on(assigned.node_id);
  if (!created.empty()) assigned.created_paths = joined_with(created, ",");
  candidates_.add(assigned);
  const Ref<Service> service = draft_.service(task.service_id);
  if (service && state::may_be_bound(*service))
    volumes::bind_volumes(draft_, *service, assigned, liveness_.paths_of(assigned.node_id));
  state::bind_devices(draft_, assigned, *assigned.spec);
  draft_.put(std::move(assigned));
  if (task.node_id.empty() && is_interchangeable(draft_, task))
    interchangeable_.push_back(draft_.task(task.id));
  return true;
}

// The tasks of this round have not started, so giving them other nodes costs nothing. Returns false if
// that makes no room for `task`.
bool Round::rearrange_for(const Task& task) {
  if (interchangeable_.empty()) return false;
  const auto plan = plan_room(draft_, liveness_, candidates_, task, interchangeable_);
  if (!plan) return false;
  for (const PlannedMove& move : plan->moves) {
    apply_move(candidates_, move);
    draft_.put(assigned_to(*move.task, move.to));
    *std::ranges::find(interchangeable_, move.task) = draft_.task(move.task->id);
  }
  return true;
}

std::map<TaskGroup, Ref<Task>> Round::place_groups(const PendingQueue& queue,
                                                   const std::set<TaskGroup>& groups,
                                                   const state::Successors& successors) {
  ServiceId discounted;  // the groups are sorted by service
  for (const TaskGroup& group : groups) {
    if (std::exchange(discounted, group.service) != group.service)
      discount_prefetches(group.service);
  }
  std::vector<Waiting> placeable;
  std::map<TaskGroup, Ref<Task>> unschedulable;
  for (const TaskGroup& group : groups) {
    const Ref<Task> first = queue.first_of(group);
    if (!first) continue;
    const size_t node_count = filter_.filter_nodes(*first).passing.size();
    if (node_count == 0) {
      unschedulable[group] = first;
      continue;
    }
    queue.each(group, [&](const Ref<Task>& task) {
      placeable.push_back({task, node_count == 1});
      return true;
    });
  }
  sort_by_priority(placeable, successors);
  for (const Waiting& one : placeable) {
    const TaskGroup group = state::group_of(*one.task);
    if (unschedulable.contains(group) || place(*one.task)) continue;
    if (!rearrange_for(*one.task) || !place(*one.task)) unschedulable[group] = one.task;
  }
  return unschedulable;
}

PendingReason Round::pending_reason(const Task& task) const {
  PendingReason why = filter_.filter_nodes(task).pending_reason;
  if (why.empty() || possible_nodes(draft_, liveness_, candidates_, task).empty()) return why;
  if (moves_.waiting == state::group_of(task)) return {moves_.reason, {}, TaskReason::kAwaitsMoves};
  why.reason = TaskReason::kNoRoom;
  return why;
}

void Round::mark_pending(const Task& task, const PendingReason& why) {
  const Ref<Task> current = draft_.task(task.id);
  const TaskStatus& status = current->status;
  if (!state::needs_node(*current) ||
      (status.err == why.text && *status.advice == why.advice && status.reason == why.reason))
    return;
  Task waiting = *current;
  waiting.status.timestamp = wall_;
  waiting.status.message = "pending task scheduling";
  waiting.status.err = why.text;
  waiting.status.advice = why.advice;
  waiting.status.reason = why.reason;
  draft_.put(std::move(waiting));
}

}  // namespace es::scheduler
