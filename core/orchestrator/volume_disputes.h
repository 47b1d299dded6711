#pragma once
// Finds where the boards and a backup disagree about the owner of a volume, and stops the tasks of
// such a volume. The scheduler then waits for the user (core/placement/volume_constraint.h).

#include "core/base/prng.h"
#include "core/state/draft.h"
#include "core/wire/restore.h"

namespace es::orchestrator {

// Records the first inventory of a node after a restore. A bound copy that it lacks becomes
// `is_missing`, and one that may be the successor of another node's becomes `is_disputed`. The
// slots of its tasks claim their copies.
void record_surviving_volumes(state::Draft& draft, const Node& node,
                              const wire::SurvivorReport& report, Prng& prng);

// Call this for a copy that was just recorded. Disputes it if a restore has replaced this very
// copy with the backup's data; its board has then joined again as another node.
void dispute_if_replaced(state::Draft& draft, VolumeCopyId copy);

// Also true if the node's copy was abandoned, as by a promotion, while the node was away.
bool mounts_disputed_volume(const state::Draft& draft, const Node& node, const Task& task);

// Returns true if the copy's node is gone, has not reported since the restore, or lacks the copy.
bool is_lost(const state::Draft& draft, const VolumeCopy& copy);

}  // namespace es::orchestrator
