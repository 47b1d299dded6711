#pragma once
// Why a task waits after a restore, if the boards and the backup disagree about its volume
// (core/orchestrator/volume_disputes.h).

#include <string>

#include "core/placement/pending_reason.h"
#include "core/state/draft.h"

namespace es::placement {

// Returns the pending reason, with the remedy, for a task with this claim that mounts the volume
// `name`; empty if its owner is not in doubt.
PendingReason dispute_reason(const state::Draft& draft, const std::string& name,
                             const VolumeClaim& claim);

}  // namespace es::placement
