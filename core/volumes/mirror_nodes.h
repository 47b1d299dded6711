#pragma once
// The leader's choice of the nodes that keep the mirrors of a volume
// (docs/internals/design/volumes.md#mirrors).

#include "core/volumes/lookups.h"

namespace es::volumes {

// A new mirror is a full copy, which wears a card. So this must be far above a reboot.
constexpr Duration kMirrorReplaceDelay = minutes(10);

// Returns true if the mirror must be compared before it gives way, because a new copy has whatever the
// owner's card returns.
bool awaits_comparison(const state::Round& round, const VolumeCopy& copy, const VolumeMirror& one);

// Adds and discards mirrors. While the owner is lost, it records their ages instead.
void reconcile_mirrors(state::Round& round, Lookups& lookups, const state::Ref<VolumeCopy>& known);

}  // namespace es::volumes
