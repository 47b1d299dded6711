#include "services/images/unpacked_archive.h"

namespace es::images {

Result<UnpackedArchive> unpack_archive(layers::ByteSource& archive, const layers::LayerStore& store,
                                       const Platform& node, const layers::ArchiveLimits& limits) {
  ES_TRY(layers::TemporaryFolder folder, store.make_temporary());
  ES_TRY(layers::ArchiveContents contents,
         layers::read_archive(archive, limits, [&] { return folder.add_folder(); }));
  ES_TRY(std::vector<PlannedImage> images, plan_images(contents, node));
  ES_CHECK(store.sync());
  return UnpackedArchive{std::move(folder), std::move(contents), std::move(images)};
}

}  // namespace es::images
