#pragma once
// Chooses the platform of an image that suits a node best.

#include <optional>

#include "core/model/platform.h"

namespace es::images {

// Returns a score (higher is better), or nothing if the node cannot run the image. An ARM node runs
// images for its own version and for older ones. A 32-bit image on a 64-bit node scores least.
std::optional<int> match_platform(const Platform& node, const Platform& image);

}  // namespace es::images
