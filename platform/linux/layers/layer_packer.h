#pragma once
// Unpacks a layer (OCI image specification, "Image Layer Filesystem Changeset") into an empty
// directory, in the form that overlayfs needs: the whiteout ".wh.x" becomes a character device 0:0
// named x, and ".wh..wh..opq" becomes the attribute trusted.overlay.opaque of its directory.
//
// It keeps owners, permissions with set-ID bits, times, hard links, fifos, device nodes, the holes
// of sparse files, ACLs, and the attributes security.capability, user.* and trusted.*, except those
// of overlayfs. A device node belongs to root alone, unless every user has that device in /dev.

#include <cstdint>
#include <functional>
#include <string>

#include "core/base/result.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/tar_split.h"

namespace es::layers {

struct LayerLimits {
  // These two stop a hostile layer; they are meant to be above any real one for a board.
  uint64_t max_bytes = uint64_t{8} << 30;
  uint64_t max_entries = 1'000'000;
  uint64_t min_free_bytes = 0;  // stays free above Room::kCritical
  // Called when the disk is too full. Returns true if it has removed something.
  std::function<bool()> reclaim_space = {};
  // The object store (object_store.h), on the layer's file system; empty: the layer gets ordinary
  // files.
  std::string objects = {};
};

struct LayerStats {
  uint64_t content_bytes = 0;
  uint64_t entries = 0;
};

// Unpacks an uncompressed layer. `tar_split`, if given, must be `tar` itself. Pre: `directory`
// exists and is empty. After an error it contains a part of the layer, and the caller must remove
// it. Errors: kInvalid with the entry's name, kLimit, kIo.
Result<LayerStats> unpack_layer(ByteSource& tar, const std::string& directory,
                                const LayerLimits& limits, TarSplitWriter* tar_split = nullptr);

struct UnpackedLayer {
  std::string directory;    // with the layer's files
  std::string blob_digest;  // "sha256:…" of the original layer
  std::string diff_id;      // "sha256:…" of the uncompressed tar
  LayerStats stats;

  std::string tar_split_path() const { return directory + ".recipe"; }
};

// Unpacks a layer that may be compressed, hashes it, and writes its tar-split metadata. The caller
// must compare the diff ID: the CRC of gzip is not checked.
// Preconditions and errors are those of unpack_layer().
Result<UnpackedLayer> unpack_blob(ByteSource& blob, const std::string& directory,
                                  const LayerLimits& limits);

}  // namespace es::layers
