#include "services/images/unpacked_archive.h"

namespace es::images {

Result<UnpackedArchive> unpack_archive(layers::ByteSource& archive, const layers::LayerStore& store,
                                       const Platform& node, const layers::ArchiveLimits& limits) {
  ES_TRY(layers::TemporaryDirectory directory, store.make_temporary());
  ES_TRY(layers::ArchiveContents contents,
         layers::read_archive(archive, limits, [&] { return directory.add_directory(); }));
  ES_TRY(std::vector<PlannedImage> images, plan_images(contents, node));
  ES_CHECK(store.sync());
  return UnpackedArchive{std::move(directory), std::move(contents), std::move(images)};
}

}  // namespace es::images
