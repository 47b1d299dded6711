#include "core/placement/candidate.h"

#include <algorithm>
#include <tuple>
#include <type_traits>

#include "core/state/data_paths.h"
#include "core/state/reservations.h"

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
        service->spec.task->resources.reservations != Resources() &&
        std::ranges::none_of(candidate.standby,
                             [&](const auto& one) { return one.first == claim; }) &&
        std::ranges::none_of(draft.tasks_of_service(service->id), is_here))
      candidate.standby.emplace_back(claim, service->spec.task->resources.reservations);
  }
}

Candidate committed_candidate(const state::Draft& draft, const state::Ref<Node>& node,
                              NodeState state) {
  Candidate candidate{node, state, state::allocatable(*node), &draft.base().usage_of(node->id), {}};
  state::subtract(candidate.free, candidate.committed->reserved);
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

}  // namespace

Candidate candidate_without(const state::Draft& draft, const state::Ref<Node>& node,
                            const Task& task) {
  Candidate candidate = committed_candidate(draft, node, NodeState::kReady);
  const state::Ref<Task> committed = draft.base().task(task.id);
  if (committed && committed->node_id == node->id) candidate.drafted.remove(*committed);
  return candidate;
}

Resources Candidate::free_for(const Task& task) const {
  Resources left = free;
  for (const auto& [claim, kept] : standby) {
    if (claim != VolumeClaim{task.service_name, task.slot}) state::subtract(left, kept);
  }
  return left;
}

void Candidate::add(const Task& task) {
  drafted.add(task);
  std::erase_if(standby, [&](const auto& one) {
    return state::holds_reservation(task) && one.first == VolumeClaim{task.service_name, task.slot};
  });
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
