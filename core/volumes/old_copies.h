#pragma once
// Old copies: what the leader knows of the volumes that were set aside, and which of them it deletes
// without a command (docs/internals/design/volumes.md#copies).

#include "core/state/draft.h"

namespace es::volumes {

// Returns VolumeCopy::promotion_number for all promotions of the next change of the tables.
uint64_t next_promotion_number(const state::Tables& tables);

// Call this when a node has reported a copy for the first time. If the copy was set aside, this
// relates it to the promotion or to the damaged volume that has caused that.
void record_old_copy(state::Draft& draft, VolumeCopyId id);

// Returns true if the mirror is wanted, and does not fit on its node.
bool needs_room(const state::Draft& draft, const VolumeMirror& mirror);

// Discards the old copies on the node that give way to a mirror or to an almost full disk.
void discard_old_copies(state::Draft& draft, const Node& node);

// Returns the old copies that one event has left of the volumes that are mounted together, by the names
// of these volumes. It is empty if `copy` is the only one. Pre: `copy` is an old copy.
Labels set_aside_together(const state::Draft& draft, const VolumeCopy& copy);

}  // namespace es::volumes
