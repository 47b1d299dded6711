#include "core/node/leader/manager_reconciler.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/raft/quorum.h"

namespace es::node {

namespace {

std::vector<state::Ref<Node>> desired_managers(const state::Draft& draft) {
  std::vector<state::Ref<Node>> managers = draft.managers();
  std::erase_if(managers, [](const auto& node) { return node->spec.role != NodeRole::kManager; });
  return managers;
}

void put_with_role(state::Draft& draft, Node node, NodeRole role) {
  node.spec.role = role;
  if (role == NodeRole::kManager)
    node.spec.labels.erase(kManagerCandidateLabel);
  else
    node.spec.labels.emplace(kManagerCandidateLabel, "true");  // the operator's "false" stays
  draft.put(std::move(node));
}

}  // namespace

bool joins_as_candidate(const state::Tables& tables) {
  const ClusterSpec& spec = tables.cluster()->spec;
  const size_t count = manager_policy_of(spec.labels).count;
  return count > 0 && (!spec.auto_lock || desired_managers(state::Draft(tables)).size() >= count);
}

void ManagerReconciler::mark_dirty(const Cluster& cluster) {
  is_dirty_ = is_dirty_ || !down_since_.empty() || manager_policy_of(cluster.spec.labels).count > 0;
}

bool ManagerReconciler::is_ready(const Node& node) const {
  const LivenessInfo info = liveness_.info_of(node.id);
  return liveness_.states().of(node.id) == NodeState::kReady && !info.is_shutting_down &&
         !info.has_disk_error;
}

// The best one is last. A board with little memory is the first to fail under a large state.
ManagerReconciler::Nodes ManagerReconciler::ready_candidates(const state::Draft& draft) const {
  if (draft.cluster()->spec.auto_lock) return {};
  const uint32_t level = draft.base().feature_level();
  Nodes nodes = draft.nodes();
  std::erase_if(nodes, [&](const auto& node) {
    return node->spec.role == NodeRole::kManager || node->manager ||
           !is_manager_candidate(node->spec.labels) || !is_ready(*node) ||
           node->description.board.disk_fault != DiskFault::kNone ||
           actual_feature_level(*node) < level;
  });
  std::ranges::sort(nodes, {}, [](const auto& node) {
    return std::pair(node->description.resources.memory_bytes, node->id);
  });
  return nodes;
}

bool ManagerReconciler::has_quorum_without(const Nodes& managers, const Node& leaving) const {
  const auto ready = std::ranges::count_if(
      managers, [&](const auto& node) { return node->id != leaving.id && is_ready(*node); });
  return static_cast<size_t>(ready) >= raft::quorum_of(managers.size() - 1);
}

ManagerReconciler::Nodes ManagerReconciler::overdue_managers(Instant now, const Nodes& managers,
                                                             Duration delay) {
  const std::map<NodeId, Instant> earlier_since = std::exchange(down_since_, {});
  Nodes overdue;
  for (const state::Ref<Node>& node : managers) {
    const bool is_down = liveness_.states().of(node->id) == NodeState::kDown;
    if (!is_down && !liveness_.info_of(node->id).has_disk_error) continue;
    const auto known = earlier_since.find(node->id);
    const Instant since = down_since_[node->id] =
        known == earlier_since.end() ? now : known->second;
    if (now >= since + delay)
      overdue.push_back(node);
    else
      next_deadline_ = earlier(next_deadline_, since + delay);
  }
  return overdue;
}

std::map<NodeId, const char*> ManagerReconciler::process(Instant now, state::Draft& draft,
                                                         Completions& completions) {
  if (!has_work(now)) return {};
  is_dirty_ = false;
  next_deadline_ = kNever;
  const ManagerPolicy policy = manager_policy_of(draft.cluster()->spec.labels);
  if (policy.count == 0) {
    down_since_.clear();
    return {};
  }
  Nodes managers = desired_managers(draft);
  Nodes candidates = ready_candidates(draft);
  std::map<NodeId, const char*> reasons;
  const auto change = [&](const Node& node, NodeRole role, const char* reason) {
    reasons[node.id] = reason;
    completions.push_back(
        {{object_id(node.id)}, [this](Step&, const Status&) { is_dirty_ = true; }});
    put_with_role(draft, node, role);
  };
  const auto promote = [&](const char* reason) {
    change(*candidates.back(), NodeRole::kManager, reason);
    candidates.pop_back();
  };

  // One kind of change at a time; its completion brings the next.
  const Nodes overdue = overdue_managers(now, managers, policy.replace_delay);
  if (managers.size() > policy.count) {
    const state::Ref<Node> surplus = *std::ranges::min_element(managers, {}, [&](const auto& node) {
      return std::tuple(node->manager && node->manager->raft_id == self_, is_ready(*node),
                        node->description.resources.memory_bytes);
    });
    if (has_quorum_without(managers, *surplus))
      change(*surplus, NodeRole::kWorker, "the cluster has more managers than it should");
  } else if (!overdue.empty() && !candidates.empty()) {
    if (!has_quorum_without(managers, *overdue.front())) return {};
    const bool has_disk_error = liveness_.info_of(overdue.front()->id).has_disk_error;
    change(*overdue.front(), NodeRole::kWorker,
           has_disk_error ? "its disk has accepted no writes for too long"
                          : "it has been down for too long");
    promote("it replaces a manager that is out of the quorum");
  } else {
    const size_t possible = std::min(policy.count, managers.size() + candidates.size());
    for (size_t count = managers.size(); count < possible - (possible + 1) % 2; ++count)
      promote("the cluster has too few managers");
  }
  return reasons;
}

}  // namespace es::node
