#pragma once
// In the update of a release, the old task of a slot serves until its successor can.

#include "core/orchestrator/round.h"

namespace es::orchestrator {

// Decides about each slot that has both tasks. A successor that has ended or is out of date goes,
// and the updater makes another. The old task stops if the successor is prepared and must not run
// beside it, or needs its room. Pre: is_rolling_out(service).
void finish_handovers(Round& round, const Service& service);

}  // namespace es::orchestrator
