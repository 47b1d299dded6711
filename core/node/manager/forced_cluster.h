#pragma once
// `init --force-new-cluster`: restarts a cluster when most managers are lost for good. Everything
// on this manager's disk is kept. An entry may have been acknowledged even if this manager does not
// know whether a majority had it, so it counts.

#include "core/ports/store.h"
#include "core/wire/join.h"

namespace es::node {

// Returns the batch that makes the manager with this membership and this disk the only one.
// `address`: its new address; empty: unchanged. Errors: kCorrupt; kPrecondition if it never had the
// tables.
Result<ports::Batch> only_manager_batch(wire::Membership membership, const ports::Loaded& loaded,
                                        const SocketAddress& address, WallTime wall);

}  // namespace es::node
