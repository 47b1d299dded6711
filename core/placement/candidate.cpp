#include "core/placement/candidate.h"

#include <algorithm>
#include <tuple>
#include <type_traits>

#include "core/state/data_paths.h"
#include "core/state/reservations.h"

namespace es::placement {

namespace {

Candidate committed_candidate(const state::Draft& draft, const state::Ref<Node>& node,
                              NodeState state) {
  Candidate candidate{node, state, state::allocatable(*node), &draft.base().usage_of(node->id), {}};
  state::subtract(candidate.free, candidate.committed->reserved);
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
  if (const auto index = index_of(task.node_id)) all_[*index].drafted.add(task);
}

void Candidates::remove(const Task& task) {
  if (const auto index = index_of(task.node_id)) all_[*index].drafted.remove(task);
}

}  // namespace es::placement
