#include "services/daemon/api/documents/room_advice.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/placement/ranking.h"
#include "core/scheduler/room_plan.h"
#include "core/state/reservations.h"
#include "core/volumes/moves.h"
#include "services/daemon/api/views.h"

namespace es::daemon::api {

namespace {

using placement::Candidate, state::Draft, state::Ref;

constexpr size_t kMaxNamedNeighbours = 4;

std::string offered_memory_text(const Node& node) {
  return human_memory(static_cast<uint64_t>(node.description.resources.memory_bytes));
}

// Returns "db.1 (2GiB), web.2 (256MiB), …": the tasks of other slots on the node, by their reservations of
// this resource.
std::string neighbours_text(const Draft& draft, const Task& task, NodeId node,
                            const placement::Resource& resource, bool only_reserving) {
  const auto amount_of = [&](const Ref<Task>& one) {
    return resource.amount_in(one->spec->resources.reservations);
  };
  std::vector<Ref<Task>> others = draft.tasks_of_node(node);
  std::erase_if(others, [&](const Ref<Task>& one) {
    return !state::holds_reservation(*one) ||
           (one->service_id == task.service_id && one->slot == task.slot) ||
           (only_reserving && amount_of(one) == 0);
  });
  std::ranges::stable_sort(others, std::greater(), amount_of);
  std::vector<std::string> names;
  for (const Ref<Task>& one : others) {
    names.push_back(
        names.size() == kMaxNamedNeighbours
            ? "…"
            : one->service_name + (one->slot == 0 ? "" : "." + std::to_string(one->slot)) +
                  (amount_of(one) == 0 ? "" : " (" + resource.text(amount_of(one)) + ")"));
    if (names.size() > kMaxNamedNeighbours) break;
  }
  return joined_with(names, ", ");
}

// Adds the move of the task's data to the least full node that offers more than `memory_bytes`. It
// asks the checks of `volume move`, so that the command is accepted.
void advise_move(const Draft& draft, const state::Liveness& liveness,
                 const placement::Candidates& candidates, const placement::Request& request,
                 int64_t memory_bytes, RoomAdvice& advice) {
  if (request.volumes.copies.empty()) return;
  const Ref<VolumeCopy> copy = request.volumes.copies.front();
  const volumes::VolumeCopies copies = volumes::mounted_together(draft, copy);
  if (!volumes::check_movable(draft, liveness, copies).ok()) return;
  const volumes::OwnerCheck owners(draft, liveness, copies);
  const Candidate* best = nullptr;
  for (const Candidate& one : candidates.all()) {
    if (one.node->description.resources.memory_bytes > memory_bytes &&
        (best == nullptr ||
         placement::memory_load(request.task, one) < placement::memory_load(request.task, *best)) &&
        volumes::why_not_owner(draft, liveness, copies, owners, *one.node).empty())
      best = &one;
  }
  if (best == nullptr) return;
  const std::string& to = best->node->description.hostname;
  advice.text += "; " + to + " (" + offered_memory_text(*best->node) +
                 ") is large enough, so move the data there";
  const auto is_bound = [](const auto& one) { return one->state == CopyState::kBound; };
  advice.command = "edgeswarm volume move " + copy->name + " " + to +
                   (std::ranges::count_if(draft.copies_named(copy->name), is_bound) > 1
                        ? " --from " + copy->hostname
                        : "");
}

}  // namespace

RoomAdvice advice_for_pending(const ClusterBackend& cluster, const Task& task) {
  if (task.status.reason == TaskReason::kAwaitsMoves) return {};
  const state::Liveness liveness = liveness_of(cluster);
  const Draft draft(*cluster.tables());
  const placement::Candidates candidates(draft, liveness);
  const placement::Request request = placement::request_for(draft, task);
  RoomAdvice advice{placement::missing_resources(request, candidates), {}};
  if (task.status.reason != TaskReason::kNoRoom) return advice;
  const Candidate* best = nullptr;
  for (const size_t index : scheduler::possible_nodes(draft, liveness, candidates, task)) {
    const Candidate& one = candidates.all()[index];
    if (state::fits(state::allocatable(*one.node), {}, task.spec->resources.reservations) &&
        (best == nullptr || one.free.memory_bytes > best->free.memory_bytes))
      best = &one;
  }
  if (best == nullptr) {
    advice.text += "; no node that it may run on is large enough for its reservations";
    advice.command = "edgeswarm node stats";
  } else if (const std::string names = neighbours_text(
                 draft, task, best->node->id,
                 placement::short_resource(task.spec->resources.reservations, best->room_for(task)),
                 true);
             !names.empty()) {
    advice.text += "; in the way on " + best->node->description.hostname + ": " + names;
    advice.command = "edgeswarm node ps " + best->node->description.hostname;
  }
  advise_move(draft, liveness, candidates, request, 0, advice);
  return advice;
}

RoomAdvice advice_for_killed(const ClusterBackend& cluster, const Task& task) {
  if (task.status.reason != TaskReason::kNodeMemory || cluster.tables() == nullptr) return {};
  const state::Liveness liveness = liveness_of(cluster);
  const Draft draft(*cluster.tables());
  const Ref<Node> node = draft.node(task.node_id);
  if (!node) return {};
  const std::string& name = node->description.hostname;
  const std::string names = neighbours_text(draft, task, node->id, {}, false);
  RoomAdvice advice{"; " + name + " (" + offered_memory_text(*node) + ") is too small for it" +
                        (names.empty() ? "" : " beside " + names),
                    "edgeswarm node stats " + name};
  const placement::Request request = placement::request_for(draft, task);
  if (request.volumes.copies.empty())
    advice.text += "; reserve the memory that it needs, so that it gets a node with that much";
  advise_move(draft, liveness, {draft, liveness}, request, node->description.resources.memory_bytes,
              advice);
  return advice;
}

}  // namespace es::daemon::api
