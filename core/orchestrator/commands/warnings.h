#pragma once
// Warnings: settings of a service that not all nodes can honour. The command succeeds, and its
// result contains the warnings (docs/internals/design/tasks.md#resources).

#include <string>
#include <vector>

#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Returns one sentence per warning.
std::vector<std::string> warnings_about(const ServiceSpec& spec, const state::Draft& draft);

// Names the nodes on which the default encryption of networks has no effect. Returns an empty text if
// there is none, or if the cluster has only one node.
std::string clear_traffic_warning(const state::Draft& draft);

}  // namespace es::orchestrator
