#pragma once
// Unpacks a layer (OCI image specification, "Image Layer Filesystem Changeset") into an empty
// directory, in the form that overlayfs needs: the whiteout ".wh.x" becomes a character device 0:0
// named x, and ".wh..wh..opq" becomes the attribute trusted.overlay.opaque of its directory.
//
// It keeps owners, permissions with set-ID bits, times of files, hard links, fifos, and the
// attributes security.capability and user.*. Device nodes are skipped in /dev, which the
// runtime creates, and refused elsewhere.

#include <cstdint>
#include <functional>
#include <string>

#include "core/base/result.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/layer_recipe.h"

namespace es::layers {

struct LayerLimits {
  uint64_t max_bytes = uint64_t{8} << 30;
  uint64_t max_entries = 1'000'000;
  uint64_t min_free_bytes = 64 << 20;  // stays free on the file system
  // Called when the disk is too full. Returns true if it has removed something.
  std::function<bool()> make_room = {};
};

struct LayerFacts {
  uint64_t content_bytes = 0;
  uint64_t entries = 0;
};

// Pre: `directory` exists and is empty. After an error it contains a part of the layer, and the caller
// must remove it. Errors: kInvalid with the entry's name, kLimit, kIo.
Result<LayerFacts> unpack_layer(ByteSource& tar, const std::string& directory,
                                const LayerLimits& limits, RecipeWriter* recipe = nullptr);

struct UnpackedLayer {
  std::string directory;       // with the layer's files
  std::string blob_digest;  // "sha256:…" of the original layer
  std::string diff_id;      // "sha256:…" of the uncompressed tar
  LayerFacts facts;

  std::string recipe() const { return directory + ".recipe"; }
};

// The same for a layer that may be compressed. Also hashes it, and writes its recipe.
Result<UnpackedLayer> unpack_blob(ByteSource& blob, const std::string& directory,
                                  const LayerLimits& limits);

}  // namespace es::layers
