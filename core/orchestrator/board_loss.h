#pragma once
// What the loss of one board would do to the services, if nobody came. `doctor --site` shows it.

#include <string>
#include <vector>

#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::orchestrator {

struct BoardLoss {
  bool loses_quorum = false;
  // The services that would have no task afterwards, each with the reason: "it needs volume db".
  Labels stopped = {};
  // The services that would start elsewhere with empty anonymous volumes.
  std::vector<std::string> with_anonymous_volumes = {};
};

// Jobs do not count, and neither does a service that only depends on one that stops.
BoardLoss forecast_loss(const state::Draft& draft, const state::Liveness& liveness,
                        const Node& node);

}  // namespace es::orchestrator
