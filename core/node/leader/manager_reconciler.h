#pragma once
// ManagerReconciler: keeps the number of managers that the cluster's ManagerPolicy asks for. It only
// changes the desired roles in the tables; RoleManager carries them out in Raft.
//
//   too few                 promotes ready candidates, but only to an odd number
//   one has long been down  demotes it, and promotes a ready candidate
//   too many                demotes some, those that are not ready first
//
// A node whose store accepts no writes counts as down here, because it can acknowledge no entry.
// A demotion needs a majority of the remaining managers to be ready. The demoted node becomes a
// candidate; no node is removed. With autolock nothing is promoted, because nobody could unlock
// the new manager without knowing of it.

#include <map>
#include <vector>

#include "core/model/manager_policy.h"
#include "core/node/leader/completion.h"
#include "core/node/leader/node_liveness.h"
#include "core/raft/types.h"
#include "core/state/draft.h"

namespace es::node {

// Returns true if a board with the manager token joins as a candidate, instead of as a manager.
bool joins_as_candidate(const state::Tables& tables);

class ManagerReconciler {
 public:
  // `self` is the leader. `liveness` outlives this object.
  ManagerReconciler(raft::PeerId self, const NodeLiveness& liveness)
      : self_(self), liveness_(liveness) {}

  // A node or the cluster has changed in the tables, or the state of a node has.
  void mark_dirty(const Cluster& cluster);
  bool has_work(Instant now) const { return is_dirty_ || now >= next_deadline_; }
  Instant next_deadline() const { return next_deadline_; }

  // Returns the reason for each role that it has changed.
  std::map<NodeId, const char*> process(Instant now, state::Draft& draft, Completions& completions);

 private:
  using Nodes = std::vector<state::Ref<Node>>;

  bool is_ready(const Node& node) const;
  Nodes ready_candidates(const state::Draft& draft) const;
  bool has_quorum_without(const Nodes& managers, const Node& leaving) const;
  // Returns the managers that have been down for `delay`, and sets the deadline for the next one.
  Nodes overdue_managers(Instant now, const Nodes& managers, Duration delay);

  const raft::PeerId self_;
  const NodeLiveness& liveness_;
  // In this term: after an election, the delay begins again.
  std::map<NodeId, Instant> down_since_;
  bool is_dirty_ = false;
  Instant next_deadline_ = kNever;
};

}  // namespace es::node
