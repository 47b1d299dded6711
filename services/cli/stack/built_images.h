#pragma once
// Finds the images of the services that have the key `build`. Stacks do not build images.

#include <vector>

#include "services/cli/client/engine_client.h"
#include "services/cli/compose/stack.h"
#include "services/cli/console.h"

namespace es::cli {

// Gives each such service without the key `image` the first loaded image that Compose would name.
// Removes compose::kBuiltImagesMember. Errors: kNotFound, which says how to make all missing
// images; those of the daemon.
Status choose_built_images(const Console& console, EngineClient& engine,
                           std::vector<compose::StackObject>& objects);

}  // namespace es::cli
