#pragma once
// Moves of volumes (docs/internals/design/volumes.md#mirrors).

#include <map>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/base/result.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"
#include "core/volumes/owner_check.h"
#include "core/volumes/transitions.h"

namespace es::volumes {

// Returns `copy`, and after it the copies of its node that some task needs together with it.
VolumeCopies mounted_together(const state::Draft& draft, const state::Ref<VolumeCopy>& copy);

// Returns true if the group is small enough to move, or to be mirrored, as of one instant.
bool fits_one_pass(const VolumeCopies& group);

// Returns why the node cannot keep a mirror of the copy, as in "is down"; empty: it can.
std::string why_not_mirror(const state::Draft& draft, const state::Liveness& liveness,
                           const VolumeCopy& copy, const Node& node);
// Returns why the node cannot become the owner of the copies and run their tasks; empty: it can.
// `owners` is the check for these copies.
std::string why_not_owner(const state::Draft& draft, const state::Liveness& liveness,
                          const VolumeCopies& copies, const OwnerCheck& owners, const Node& node);

// Errors: kPrecondition if a host path is among the copies, which are mounted_together().
Status check_no_host_path(const VolumeCopies& copies);
// Errors: kPrecondition if the copies, which are mounted_together(), cannot leave their node now.
Status check_movable(const state::Draft& draft, const state::Liveness& liveness,
                     const VolumeCopies& copies);

// Returns the complete mirrors of the copy on nodes that are ready. The first is the one to promote: the
// newest, and of equal ones, one whose node has no other volume of that name.
std::vector<VolumeMirror> promotable_mirrors(const state::Draft& draft,
                                             const state::Liveness& liveness,
                                             const VolumeCopy& copy);

// Adds a mirror on the node, unless there is one.
void add_mirror(VolumeCopy& copy, NodeId node, Prng& prng);

// Pre: check_movable(), and why_not_owner() is empty for `to`.
void start_move(state::Draft& draft, const VolumeCopies& copies, NodeId to, bool is_drain,
                Prng& prng);
// If the node is drained, starts a move for each bound volume that another node can take, unless
// the last one has failed. It prefers the nodes with the fewest `failures` as a target.
void start_drain(state::Draft& draft, const state::Liveness& liveness, NodeId node, Prng& prng,
                 const std::map<NodeId, uint32_t>& failures = {});
// The copies that move together with this one, itself included. Pre: it has a move.
VolumeCopies copies_of_move(const state::Draft& draft, const VolumeCopy& copy);
// Ends a move at any phase. The owner stays, and its tasks start again. `failed_on`: see VolumeCopy.
void abort_move(state::Draft& draft, const VolumeCopies& copies, const std::string& error,
                NodeId failed_on = {});

}  // namespace es::volumes
