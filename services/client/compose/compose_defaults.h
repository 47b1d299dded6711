#pragma once
// What the services of a stack have in place of Swarm's defaults, unless its files ask for those
// (docs/internals/design/releases.md#compose).

#include "services/client/compose/stack.h"

namespace es::client::compose {

// Adds a note to the project if its files have keys that only Swarm knows, and do not say which
// defaults they mean. Call this before profiles and jobs change the services.
void note_swarm_keys(Project& project);

// Call this after apply_start_order(). Adds to the notes and warnings of the project. Errors:
// kInvalid if the services must share a node, and one of them cannot.
Status apply_compose_defaults(Project& project, std::vector<StackService>& services);

}  // namespace es::client::compose
