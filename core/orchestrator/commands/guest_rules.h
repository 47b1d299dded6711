#pragma once
// What the owner of a shared network and its guests may be
// (docs/internals/design/networks.md#guests).

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Refuses the settings of a guest that only its owner can have. Errors: kInvalid.
Status validate_guest(const ServiceSpec& spec);

// Checks `spec` against its owner, which need not exist yet, and against its guests, apart from those
// that are `leaving`. A release checks only its result, because it changes one service at a time.
// Errors: kInvalid.
Status check_shared_network(const state::Draft& draft, const ServiceSpec& spec,
                            const std::vector<std::string>& leaving = {});

}  // namespace es::orchestrator
