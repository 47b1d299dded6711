#pragma once
// The way back of a release that has failed.

#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/releases/data_monitor.h"

namespace es::orchestrator {

// Takes all services back that can go back, and restores those that the release has pruned. Services
// that it has added are only stopped. Sets `kept` of the release. Call this in each round: a stopped
// service starts only when others have closed its data.
// Pre: `data` has judged the release in this round.
void undo_services(state::Draft& draft, const CommandContext& context, const DataMonitor& data,
                   StackRelease& release);

}  // namespace es::orchestrator
