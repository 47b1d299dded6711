#pragma once
// What commands do to volume bindings (docs/internals/design/volumes.md#bindings).

#include <string>
#include <vector>

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Executes `volume abandon`. Errors: kNotFound; kPrecondition if it is unclear which copy is meant.
Result<CommandResult> abandon_volume(const AbandonVolume& command, state::Draft& draft,
                                     const state::Liveness& liveness);

// Errors: kPrecondition if the command would give up a copy whose node is ready, and whose task runs.
Status check_not_in_use(const AbandonVolume& command, const state::Draft& draft,
                        const state::Liveness& liveness);

// Returns the warning for a copy that stays bound while another volume of its tasks does not.
std::string left_behind_warning(const state::Draft& draft, const VolumeCopy& copy);

// Adds what becomes of a copy that is abandoned.
void warn_about_abandonment(const state::Draft& draft, const state::Liveness& liveness,
                            const VolumeCopy& copy, std::vector<std::string>& warnings);

// Returns true if `name` is the host name, the name or the ID of the copy's node.
bool is_on_node(const state::Draft& draft, const VolumeCopy& copy, const std::string& name);

// Returns a warning for each volume that is bound to the node, which is being drained or removed.
// Above a few volumes, the last warning counts the rest.
std::vector<std::string> stranded_volumes(const state::Draft& draft, NodeId node);

// Deletes the records of the node's copies, except those that still matter after its removal.
void forget_unbound_copies(state::Draft& draft, NodeId node);

}  // namespace es::orchestrator
