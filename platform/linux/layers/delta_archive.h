#pragma once
// Reads a delta archive: an image archive without the layers and chunks that the node has
// (docs/internals/formats/layer-delta.md). delta_writer.h makes one.

#include <functional>
#include <string>
#include <string_view>

#include "platform/linux/layers/archive_reader.h"
#include "platform/linux/layers/layer_store.h"

namespace es::layers {

// Records follow: a type (1 byte), the size of the content (4 bytes), and the content.
constexpr std::string_view kDeltaMagic = "edgeswarm delta 1\n";
// A path is followed by a zero byte.
enum class DeltaRecord : char {
  kBase = 'B',         // the diff IDs of the layers that have the omitted chunks
  kDocument = 'J',     // path, text
  kLink = 'L',         // path, path
  kStoredLayer = 'S',  // path, digest of the original blob, diff ID
  kLayer = 'D',        // the same; its frames follow
  kFrame = 'F',
  kEnd = 'E',
};

// Like read_archive(), but also accepts a delta archive. A layer that it takes from `store` has no
// files. Diff IDs are verified; the digests of the original blobs are as the archive states
// them. Further error: kNotFound if the node lacks something that the archive omits.
Result<ArchiveContents> read_whole_or_delta_archive(ByteSource& archive, const LayerStore& store,
                                                    const ArchiveLimits& limits);

}  // namespace es::layers
