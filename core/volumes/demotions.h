#pragma once
// What becomes of the copies of an owner whose mirrors were promoted
// (docs/internals/design/volumes.md#damage). When it returns, it compares them with what these
// mirrors had. If all of a group are equal, they become mirrors, as after a move. Otherwise, all
// are set aside.

#include "core/volumes/owner_check.h"
#include "core/wire/session.h"

namespace es::volumes {

// Records the results of the node's comparisons in VolumeCopy::demotion.
void record_verifications(state::Draft& draft, NodeId node, const wire::VolumeInventory& inventory);

// Ends the pending demotions of the copy's group if their outcome is known. Pre: it has one.
void reconcile_demotion(state::Draft& draft, const VolumeCopy& copy);

// Makes the former owners that wait to become a mirror of `copy` wait for `successor` instead.
void redirect_demotions(state::Draft& draft, const VolumeCopy& copy, const VolumeCopy& successor);

}  // namespace es::volumes
