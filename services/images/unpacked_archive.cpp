#include "services/images/unpacked_archive.h"

#include "platform/linux/layers/delta_archive.h"

namespace es::images {

Result<UnpackedArchive> unpack_archive(layers::ByteSource& archive, const layers::LayerStore& store,
                                       const Platform& node, const layers::ArchiveLimits& limits) {
  ES_TRY(layers::TemporaryDirectory directory, store.make_temporary());
  ES_TRY(layers::ArchiveContents contents,
         layers::read_whole_or_delta_archive(archive, store, limits,
                                             [&] { return directory.add_directory(); }));
  ES_TRY(std::vector<PlannedImage> images, plan_images(contents, node));
  ES_CHECK(store.sync());
  return UnpackedArchive{std::move(directory), std::move(contents), std::move(images)};
}

}  // namespace es::images
