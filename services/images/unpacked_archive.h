#pragma once
// UnpackedArchive: an image archive in the store's temporary directory, verified and durable. The
// library only has to add it (ImageLibrary::add_images).

#include <vector>

#include "core/base/result.h"
#include "core/model/platform.h"
#include "platform/linux/layers/archive_reader.h"
#include "platform/linux/layers/layer_store.h"
#include "services/images/archive_plan.h"

namespace es::images {

struct UnpackedArchive {
  layers::TemporaryDirectory directory;
  layers::ArchiveContents contents;  // in that directory
  std::vector<PlannedImage> images;  // their layers point into `contents`
};

// Reads the archive to its end. Can run on any thread: it calls only thread-safe functions of the
// store. Accepts a delta archive, too. Errors: kInvalid, kLimit, kIo, kNotFound if the node lacks
// what a delta archive omits; those of the source.
Result<UnpackedArchive> unpack_archive(layers::ByteSource& archive, const layers::LayerStore& store,
                                       const Platform& node, const layers::ArchiveLimits& limits);

}  // namespace es::images
