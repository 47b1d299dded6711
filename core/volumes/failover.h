#pragma once
// The leader's part in a failover: it arms, disarms and promotes. All three change the same row, so
// a disarmed volume is never promoted (docs/internals/design/volumes.md#failover).

#include <vector>

#include "core/state/round.h"
#include "core/volumes/lookups.h"

namespace es::volumes {

// Takes all that the node reports, as an owner and as the node of mirrors.
void record_leases(state::Draft& draft, NodeId node, const std::vector<LeaseReport>& reports);

// Returns true if it has promoted the mirror.
bool reconcile_failover(state::Round& round, Lookups& lookups, const state::Ref<VolumeCopy>& known);

}  // namespace es::volumes
