#pragma once
// Converts layers between the objects of feature level 11 (object_layers.h) and packs. A layer is
// complete in one of its forms at every moment, so a power cut loses nothing.

#include <string>

#include "platform/linux/layers/layer_store.h"

namespace es::layers {

// Packs a stored layer anew from its own contents, and syncs the files. The store does not have the result
// yet. Any thread may call it. Errors: kCorrupt; kPrecondition if it was cancelled; those of pack_blob().
Result<PackedLayer> repack_layer(const LayerStore& store, const std::string& diff_id,
                                 const LayerLimits& limits, const os::Cancellation& cancellation);

// Gives a layer of objects a pack, and keeps its old form in use. It does nothing for any other
// layer. Any thread may call it. Errors: kCorrupt, and the store then counts the layer as damaged;
// kPrecondition if it was cancelled; those of pack_blob().
Status pack_object_layer(const LayerStore& store, const std::string& diff_id,
                         const LayerLimits& limits, const os::Cancellation& cancellation);

// Replaces a layer of objects by its pack. Pre: the node can no longer go back to the old program.
// Errors: kLimit with Reason::kNoRoom, before it writes, if the disk might get low on room; those of
// pack_object_layer().
Status convert_layer(const LayerStore& store, const std::string& diff_id,
                     const os::Cancellation& cancellation);

// Makes a layer readable for the old program, if the node may still go back to it. That program takes
// packs for garbage. Call it from the thread that adds layers. Errors: kNotFound, kCorrupt, kLimit,
// kIo.
Status keep_readable_after_rollback(const LayerStore& store, const std::string& diff_id);

}  // namespace es::layers
