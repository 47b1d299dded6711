#pragma once
// Judges from the tables whether a specification works. Nothing is written for this, so a service
// that has started stays silent (docs/internals/design/releases.md#going-back).

#include "core/state/draft.h"

namespace es::orchestrator {

enum class DeployOutcome : uint8_t { kIncomplete, kSucceeded, kFailed };

// The present specification has succeeded once one of its tasks has outlasted the monitor period,
// or has completed its work. `wall`: the leader's clock, or that of another manager.
DeployOutcome outcome_of(const state::Draft& draft, const Service& service, WallTime wall);

}  // namespace es::orchestrator
