#pragma once
// The last steps of `edgeswarm restore`: new boards take the places of lost ones, the volumes of these
// get their data from the backup, and the cluster begins to schedule again
// (docs/internals/design/volumes.md#restores).

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

Result<CommandResult> restore_volume(const RestoreVolume& command, state::Draft& draft,
                                     const CommandContext& context);
Result<CommandResult> replace_lost_node(const ReplaceLostNode& command, state::Draft& draft);
// Its warnings name the bound volumes whose tasks will wait.
Result<CommandResult> finish_restore(state::Draft& draft);

}  // namespace es::orchestrator
