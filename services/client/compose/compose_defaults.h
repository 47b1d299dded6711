#pragma once
// What the services that follow Compose have in place of Swarm's defaults (docs/decisions/0078).

#include "services/client/compose/stack.h"

namespace es::client::compose {

// Call this after apply_start_order(). Adds to the notes of the project. Errors: kInvalid.
Status apply_compose_defaults(Project& project, std::vector<StackObject>& services);

}  // namespace es::client::compose
