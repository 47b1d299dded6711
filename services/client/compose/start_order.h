#pragma once
// What `depends_on` means for a stack as a whole (docs/internals/design/releases.md#dependencies).

#include <vector>

#include "services/client/compose/stack.h"

namespace es::client::compose {

// Moves each service behind its dependencies, so that a deploy changes those first. Makes a service
// run once if another one waits for it to complete. Errors: kInvalid for a cycle.
Status apply_start_order(std::vector<StackService>& services);

}  // namespace es::client::compose
