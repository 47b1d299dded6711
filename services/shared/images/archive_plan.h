#pragma once
// Finds the images in an archive with manifest.json (`docker save`) or index.json (OCI layout). If
// an image has several platforms, it takes all of them (variants.h). It compares every digest
// in the archive with the data that was read.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/platform.h"
#include "core/ports/images.h"
#include "platform/linux/layers/archive_reader.h"
#include "platform/linux/layers/layer_store.h"

namespace es::images {

struct PlannedImage {
  ports::Image image;  // with its tags
  std::string config_text;
  // The manifests and indexes that lead from its digests to its configuration.
  std::vector<std::string> manifests;
  std::vector<const layers::PackedLayer*> layers;  // lowest first; point into `contents`
};

// The variants for the platform `node` get the tags. `contents` must outlive the result. Errors: kInvalid,
// kLimit.
Result<std::vector<PlannedImage>> plan_images(const layers::ArchiveContents& contents,
                                              const Platform& node);

// Removes each name of the image unless `allowed` has NAME@DIGEST with its ID, or with its index.
void keep_allowed_names(const std::vector<std::string>& allowed, ports::Image& image);

// PackedArchive: an image archive whose layers are written, verified and durable. The
// library only has to add it (ImageLibrary::add_images).
struct PackedArchive {
  layers::ArchiveContents contents;
  std::vector<PlannedImage> images;  // their layers point into `contents`
};

// Reads the archive to its end. Can run on any thread: it calls only thread-safe functions of the
// store. Accepts a delta archive, too. Errors: kInvalid, kLimit, kIo, kNotFound if the node lacks
// what a delta archive omits; those of the source.
Result<PackedArchive> pack_archive(layers::ByteSource& archive, const layers::LayerStore& store,
                                   const Platform& node, const layers::ArchiveLimits& limits);

}  // namespace es::images
