#pragma once
// A stack that was deployed with --in-place names its board by the node's ID. A restore gives the board's
// directories to a node with another ID, so the stack must follow (docs/internals/design/volumes.md#restores).

#include "core/state/draft.h"

namespace es::volumes {

// Makes each stack that runs in place on `from` run on `to`. No service gets a new version, and a rollback
// stays on `to`.
void move_in_place_stacks(state::Draft& draft, NodeId from, NodeId to);

// Does that only if `to` has the name of the board that had `lost`.
void move_in_place_stacks_to_namesake(state::Draft& draft, const VolumeCopy& lost, const Node& to);

}  // namespace es::volumes
