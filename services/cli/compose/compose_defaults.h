#pragma once
// What the services that follow Compose have in place of Swarm's defaults (docs/decisions/0078).

#include "services/cli/compose/stack.h"

namespace es::cli::compose {

// Call this after apply_start_order(). Adds to the notes of the project. Errors: kInvalid.
Status apply_compose_defaults(Project& project, std::vector<StackObject>& services);

}  // namespace es::cli::compose
