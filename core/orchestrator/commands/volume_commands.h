#pragma once
// The commands that move volumes, and set or promote their mirrors
// (docs/internals/design/volumes.md#mirrors). Errors of all: kInvalid, kNotFound, kPrecondition.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// The result's `id` is the ID of the target.
Result<CommandResult> move_volume(const MoveVolume& command, state::Draft& draft,
                                  const CommandContext& context);
Result<CommandResult> promote_volume(const PromoteVolume& command, state::Draft& draft,
                                     const CommandContext& context);
Result<CommandResult> update_volume(const UpdateVolume& command, state::Draft& draft);

// Passes the mirror labels that differ between the mounts of two specifications on to the volumes
// that exist. `before`: null for a new service.
void apply_mirror_labels(state::Draft& draft, const Service* before, const Service& after);

// Forgets why earlier moves from the node have failed, and starts those of a drain. Call this when
// its availability has changed in the draft.
void retry_drain(state::Draft& draft, NodeId node, const CommandContext& context);

}  // namespace es::orchestrator
