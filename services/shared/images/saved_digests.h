#pragma once
// Keeps the digests of images in an archive of `image save`, for a backup. A service may be pinned
// to an index whose manifests name compressed layers, and no node has those any more. So the index
// cannot describe the archive, and is added beside it (docs/internals/formats/backup.md).

#include <map>
#include <string>
#include <vector>

#include "platform/linux/layers/layer_store.h"
#include "services/shared/images/archive_plan.h"

namespace es::images {

// By their paths in the archive.
using ArchiveDocuments = std::map<std::string, std::string>;

// Returns the documents to add to an archive of these images. Blocks.
ArchiveDocuments save_digests(const layers::LayerStore& store,
                              const std::vector<ports::Image>& images);

// Gives the images the digests that `documents` claim and prove. Ignores everything else.
void load_digests(const ArchiveDocuments& documents, std::vector<PlannedImage>& images);

// Gives each image with a name the digests of the manifests and indexes in the archive's index.json
// that lead to it, so that NAME@DIGEST finds it without a registry.
void add_listed_digests(const ArchiveDocuments& documents, std::vector<PlannedImage>& images);

}  // namespace es::images
