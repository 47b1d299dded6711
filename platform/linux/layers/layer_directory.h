#pragma once
// Writes a layer as a plain directory, for overlayfs where its pack is not mounted. The writes are
// paced (os::WritePacer), but not synced.

#include <string>

#include "platform/linux/layers/layer_tree.h"
#include "platform/linux/layers/recipe.h"

namespace es::layers {

// Creates `directory`. `recipe` has the extents of the tree's files; blocks of zeros become holes.
// After an error, the caller must remove the directory. Errors: kCorrupt, kLimit, kIo.
Status write_layer_directory(const LayerTree& tree, Recipe& recipe, const std::string& packs_dir,
                             const std::string& directory, const LayerLimits& limits);

}  // namespace es::layers
