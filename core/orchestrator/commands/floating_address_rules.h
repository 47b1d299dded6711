#pragma once
// Which floating address a cluster may get (decision 0047).

#include "core/base/result.h"
#include "core/model/cluster.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Checks the floating address of `spec`, if it differs from that of the cluster. Pre: the draft has
// a cluster. Errors: kInvalid if it is malformed, belongs to a node, or is in the network of none;
// kPrecondition if a manager, or each node in that network, is too old.
Status check_floating_address(const state::Draft& draft, const ClusterSpec& spec);

}  // namespace es::orchestrator
