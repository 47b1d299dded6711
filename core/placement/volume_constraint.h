#pragma once
// VolumeConstraint: the nodes on which a task finds its data
// (docs/internals/design/volumes.md#bindings).

#include <set>
#include <string>
#include <vector>

#include "core/model/volume_copy.h"
#include "core/placement/candidate.h"
#include "core/placement/pending_reason.h"
#include "core/state/draft.h"

namespace es::placement {

struct VolumeConstraint {
  // The task must run on the node of one of these copies, all of one volume. Empty: on any node.
  std::vector<state::Ref<VolumeCopy>> copies;
  // These nodes have yet to set an abandoned copy aside or to promote a mirror, or hand the volume over
  std::set<NodeId> excluded;
  PendingReason conflict;  // why no node is possible; empty: no conflict

  // A removed node had a copy. Any node that has not reported its volumes may be the same board.
  bool needs_inventory = false;

  bool allows(NodeId node) const;
};

// Returns the constraint for a task that needs a node.
VolumeConstraint volume_constraint_of(const state::Draft& draft, const Task& task);

// Returns the pending reason of a task whose data is in `copy`, on a node that does not get the
// task. `fault` says why not: "is paused". `owner` is that node; null if it was removed or runs no
// tasks.
PendingReason stranded_reason(const state::Draft& draft, const VolumeCopy& copy,
                              const Candidate* owner, const std::string& fault);

}  // namespace es::placement
