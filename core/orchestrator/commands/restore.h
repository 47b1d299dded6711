#pragma once
// The last steps of `edgeswarm restore`: the volumes of lost boards get their data from the backup,
// and then the cluster begins to schedule again (docs/decisions/0056-backup-and-restore.md).

#include <string>

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Returns the node that should get the backup's data of the volume `name` of node `from`; an empty
// ID if each node has a volume of that name, or needs another one's. `manager`: the node that
// restores. Errors: kConflict with the reason if the data is not needed.
Result<NodeId> restore_target(const state::Draft& draft, const std::string& name, NodeId from,
                              NodeId manager);

Result<CommandResult> restore_volume(const RestoreVolume& command, state::Draft& draft);
// Its warnings name the bound volumes whose tasks will wait.
Result<CommandResult> finish_restore(state::Draft& draft);

}  // namespace es::orchestrator
