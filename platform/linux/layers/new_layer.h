#pragma once
// NewLayer: the files of a layer that is not in the store yet. LayerStore::begin_layer() makes it.
// They are removed with this object, unless LayerStore::add_layer() has taken them.

#include <memory>
#include <string>

#include "platform/linux/layers/layer_tree.h"
#include "platform/linux/layers/pack.h"

namespace es::layers {

struct NewLayer {
  // `temporary_dir`: that of the store.
  explicit NewLayer(std::string temporary_dir = {}) : scratch_dir(std::move(temporary_dir)) {}
  NewLayer(const NewLayer&) = delete;
  NewLayer& operator=(const NewLayer&) = delete;
  ~NewLayer();

  PackId pack = 0;
  std::string pack_path;          // empty: not created yet, or in the store
  std::string recipe_path;        // in the store's temporary directory, like the next one
  std::string directory;          // exists only if the layer needs a plain directory
  const std::string scratch_dir;  // see ScratchMemory
  const std::shared_ptr<ExtentTable> extents = std::make_shared<ExtentTable>(scratch_dir);
};

// A new layer that pack_blob() has written.
struct PackedLayer {
  std::shared_ptr<NewLayer> files;  // null: the store has the layer already (delta_archive.h)
  std::string blob_digest;          // "sha256:…" of the original layer
  std::string diff_id;              // "sha256:…" of the uncompressed tar
  LayerStats stats;
};

}  // namespace es::layers
