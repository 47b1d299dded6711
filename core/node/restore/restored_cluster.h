#pragma once
// `edgeswarm restore`: makes a new node the only manager of the cluster in a backup. The node does
// not take the identity of an old manager, because that one may return.

#include "core/ports/store.h"
#include "core/state/tables.h"
#include "core/wire/join.h"

namespace es::node {

// Returns the value for Cluster::restored_at, and the date of the new manager's certificate. It is
// later than everything in `cluster`, also if the clock is in 1970. `noise` is random: two
// restores of one backup must differ.
WallTime restore_time(const Cluster& cluster, WallTime wall, uint64_t noise);

// Returns what must be on disk before the manager starts. `tables`: of the backup, with a cluster.
// `self`: the new node with its ID, description, address and incarnation. `membership`: only the
// operator's settings. Errors: kLimit if the cluster has no room for another node.
Result<ports::Batch> restored_manager_batch(state::Tables tables, es::Node self,
                                            wire::Membership membership, WallTime restored_at);

}  // namespace es::node
