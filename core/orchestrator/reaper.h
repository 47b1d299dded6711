#pragma once
// The reaper: garbage collection of old tasks.

#include "core/orchestrator/round.h"
#include "core/state/bounds.h"

namespace es::orchestrator {

// With more tasks than this, no slot keeps more than the default history, so that ended tasks do
// not use up the rows that new ones need. Must stay well below state::kMaxRows.
constexpr size_t kHighWaterTasks = state::kMaxRows / 2;

// Deletes old tasks of a service. If the service is gone, all its tasks are to be removed. Tasks to
// be stopped that never had a node count as stopped. Tasks to be removed are deleted when they have
// ended. In each slot, the oldest ended tasks are deleted until its tasks, including the working
// one, are within the history limit. `above_high_water`: there are more than kHighWaterTasks.
void reap(Round& round, ServiceId id, bool above_high_water);

}  // namespace es::orchestrator
