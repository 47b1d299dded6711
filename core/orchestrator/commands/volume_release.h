#pragma once
// What commands do to volume bindings (docs/decisions/0026).

#include <string>
#include <vector>

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Executes `volume release`. Errors: kNotFound; kPrecondition if it is unclear which copy is meant.
Result<CommandResult> release_volume(const ReleaseVolume& command, state::Draft& draft,
                                     const state::Liveness& liveness);

// Returns a warning for each volume that is bound to the node, which is being drained or removed.
// Above a few volumes, the last warning counts the rest.
std::vector<std::string> stranded_volumes(const state::Draft& draft, NodeId node);

// Deletes the records of the node's copies, except those that still matter after its removal.
void forget_unbound_copies(state::Draft& draft, NodeId node);

}  // namespace es::orchestrator
