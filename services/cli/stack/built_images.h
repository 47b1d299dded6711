#pragma once
// Finds the loaded images of a stack, above all those of the services that have the key `build`.

#include <vector>

#include "services/cli/client/engine_client.h"
#include "services/cli/compose/stack.h"
#include "services/cli/console.h"
#include "services/schema/stack.h"

namespace es::cli {

// Returns nothing if no user has loaded an image with this name. It never asks a registry, where the
// name would be somebody else's. Errors: those of the daemon.
Result<std::optional<schema::LoadedImage>> find_loaded_image(EngineClient& engine,
                                                             const std::string& name);

// Prints which build of each loaded image the services get, so that a forgotten load shows.
void print_loaded_images(const Console& console, EngineClient& engine,
                         const std::vector<compose::StackObject>& objects);

// Gives each such service without the key `image` the first loaded image that Compose would name.
// Removes compose::kBuiltImagesMember. Errors: kNotFound, which says how to make all missing
// images; those of the daemon.
Status choose_built_images(const Console& console, EngineClient& engine,
                           std::vector<compose::StackObject>& objects);

}  // namespace es::cli
