#pragma once
// The rule for the dependencies of services: they form no cycle (docs/decisions/0049).

#include "core/base/result.h"
#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// `spec` is about to replace the specification with its name, if there is one. A dependency need
// not exist yet. Errors: kInvalid.
Status check_dependencies(const state::Draft& draft, const ServiceSpec& spec);

}  // namespace es::orchestrator
