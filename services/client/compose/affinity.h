#pragma once
// Compose has one host. These rules keep the tasks on one node that would notice a second one
// (docs/internals/design/releases.md#compose).

#include "services/client/compose/stack.h"

namespace es::client::compose {

// Gives kAffinityLabel to the services that must share a node, unless the files ask for `spread` or
// for Swarm's defaults. Adds a note for each such decision, and for each volume that gets separate
// copies. Errors: kInvalid if max_replicas_per_node forbids the node that the stack needs.
Status apply_affinity(Project& project, std::vector<StackService>& services);

}  // namespace es::client::compose
