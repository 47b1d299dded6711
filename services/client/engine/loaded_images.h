#pragma once
// The loaded images of the cluster. Errors of all functions: those of the daemon.

#include "services/client/engine/engine_client.h"
#include "services/shared/schema/stack.h"

namespace es::client {

// For each name, the digests of its images: one for each platform, the best last.
using ImageDigests = std::map<std::string, std::vector<std::string>>;

// See schema::LoadedImage. No registry is asked.
Result<std::vector<schema::LoadedImage>> list_loaded_images(EngineClient& engine,
                                                            const std::vector<std::string>& names,
                                                            bool with_all = false);

// Adds the images that the daemon's response to a load names.
void note_load(std::string_view response, ImageDigests& digests);

// Gives each name to its images, whatever has the name by now. Returns the digest of each name.
Result<Labels> name_images(EngineClient& engine, const ImageDigests& digests);

}  // namespace es::client
