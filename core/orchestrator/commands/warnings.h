#pragma once
// Warnings: settings of a service that not all nodes can honour. The command succeeds, and its
// result contains the warnings (docs/decisions/0010).

#include <string>
#include <vector>

#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Returns one sentence per warning.
std::vector<std::string> warnings_about(const ServiceSpec& spec, const state::Draft& draft);

}  // namespace es::orchestrator
