#pragma once
// The transitions of a copy. No other file sets VolumeCopy::state, and tests/sim/copy_invariants.h says what
// must hold after each change.
//
//   unbound -> bound       mark_bound(), promote_mirror()
//   unbound, bound -> abandoned   abandon_copy(), promote_mirror(); its node then sets it aside
//   unbound, bound <-> exempt     mark_bindable()
//   bound -> unbound       set_directory_aside()

#include <optional>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/state/draft.h"

namespace es::volumes {

// From now on, the tasks of these slots run on the copy's node. Pre: it is neither abandoned nor exempt.
void mark_bound(VolumeCopy& copy, const std::vector<VolumeClaim>& claims);
// Applies the report of the copy's node on whether the volume ties its tasks.
void mark_bindable(VolumeCopy& copy, bool is_bindable);
// A host directory cannot be renamed, so only its row says that another one is in use.
void set_directory_aside(state::Draft& draft, const VolumeCopy& copy, const SetAside& set_aside);

// Shuts down the tasks that use the copy, and frees their slots whatever their restart policy is.
void fence_users(state::Draft& draft, const VolumeCopy& copy);
// Marks the copy as abandoned, and fences its tasks. Its mirrors are set aside by their nodes.
void abandon_copy(state::Draft& draft, const VolumeCopy& copy, const SetAside& set_aside);
// Abandons the copy, and binds the volume to the node of `mirror`, one of its mirrors. If the copy
// was handed over, it becomes a mirror; otherwise, it may have newer data (demotions.h).
void promote_mirror(state::Draft& draft, const VolumeCopy& copy, const VolumeMirror& mirror,
                    WallTime wall, Prng& prng, std::optional<PastFailover> failover = {});

}  // namespace es::volumes
