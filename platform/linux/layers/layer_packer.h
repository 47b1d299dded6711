#pragma once
// Writes a layer while it arrives: its pack, its recipe, and if it needs one, its plain directory.
//
// The caller's thread only reads the blob. One background thread decompresses it, one hashes the
// archive and compares its files with older ones, and one compresses and writes them (PackWriter).
// On a single thread, a board's processor would be slower than its card.

#include <memory>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/layer_store.h"

namespace es::layers {

// `blob` may be compressed. `files` come from `store`, and are empty. They are not synced. The
// caller must compare the diff ID: the CRC of gzip is not checked. Errors: kInvalid with the entry's
// name, kLimit, kCorrupt, kIo; those of the source.
Result<PackedLayer> pack_blob(ByteSource& blob, const LayerStore& store,
                              std::shared_ptr<NewLayer> files, const LayerLimits& limits);

}  // namespace es::layers
