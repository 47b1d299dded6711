#pragma once
// Makes the archive of `docker save`. Like that of Docker 25, it is also an OCI layout.

#include <memory>
#include <vector>

#include "core/ports/images.h"
#include "platform/linux/layers/layer_store.h"

namespace es::images {

// Reads the disk only in next(), on any thread. `store` must outlive the result.
// `with_digests`: adds the indexes and manifests to which services may be pinned (saved_digests.h).
std::unique_ptr<layers::ByteSource> save_images(const layers::LayerStore& store,
                                                std::vector<ports::Image> images,
                                                bool with_digests = false);

}  // namespace es::images
