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

namespace es::images {

struct PlannedImage {
  ports::Image image;  // with its tags
  std::string config_text;
  // The manifests and indexes that lead from its digests to its configuration.
  std::vector<std::string> manifests;
  std::vector<const layers::UnpackedLayer*> layers;  // lowest first; point into `contents`
};

// The variants for the platform `node` get the tags. `contents` must outlive the result. Errors: kInvalid,
// kLimit.
Result<std::vector<PlannedImage>> plan_images(const layers::ArchiveContents& contents,
                                              const Platform& node);

}  // namespace es::images
