#include "platform/linux/layers/layer_conversion.h"

#include <unistd.h>

#include "platform/linux/layers/layer_packer.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

// A small layer gets a plain directory beside its pack, and so takes at most this much more.
constexpr uint64_t kPlainDirectoryBytes = 4 << 20;

// The old steps are those of the recipe, but name the path of a file in place of its extents.
Status write_object_steps(const LayerStore& store, const std::string& diff_id, int file) {
  ES_TRY(const RootedDir root,
         RootedDir::open(store.layers_dir() + "/" + LayerStore::layer_name(diff_id)));
  ES_TRY(const auto steps, store.layer_steps(diff_id));
  ES_TRY(const auto archive, store.layer_archive(diff_id));
  TarReader tar(*archive);
  TarEntry entry;
  TarSteps::Step step;
  for (uint64_t offset = 0;; offset += step.size) {
    ES_TRY(const bool has_step, steps->next(step));
    if (!has_step) return {};
    while (step.is_file && (entry.offset != offset || entry.size == 0)) {
      ES_TRY(const bool has_entry, tar.next(entry));
      if (!has_entry) return corrupt("the steps of a layer do not match its archive");
    }
    if (step.is_file) {
      ES_TRY(const std::string path, RootedDir::clean(entry.path));
      step.text = root.real_path(path).value_or(path);
    }
    std::string bytes;
    append_step(step, bytes);
    if (!os::write_all(file, bytes)) return os::os_error("cannot write the steps of a layer");
  }
}

}  // namespace

Result<PackedLayer> repack_layer(const LayerStore& store, const std::string& diff_id,
                                 const LayerLimits& limits, const os::Cancellation& cancellation) {
  ES_TRY(const auto archive, store.layer_archive(diff_id));
  CancellableSource source(*archive, cancellation);
  ES_TRY(auto files, store.begin_layer());
  ES_TRY(PackedLayer layer, pack_blob(source, store, std::move(files), limits));
  if (layer.diff_id != diff_id) return corrupt("the layer does not match its digest");
  ES_CHECK(store.sync());
  return layer;
}

Status pack_object_layer(const LayerStore& store, const std::string& diff_id,
                         const LayerLimits& limits, const os::Cancellation& cancellation) {
  if (store.has_recipe(diff_id) || !store.has_layer(diff_id)) return {};
  const Result<PackedLayer> layer = repack_layer(store, diff_id, limits, cancellation);
  if (!layer.ok()) {
    // A damaged header makes the archive invalid. The verdict lets the node fetch the layer again.
    if (layer.error().code == Errc::kCorrupt || layer.error().code == Errc::kInvalid)
      ES_CHECK(store.verify_layer(diff_id, cancellation));
    return layer.error();
  }
  return store.add_converted_layer(*layer);
}

// A disk that is low on room would remove images, and stop the backups.
Status convert_layer(const LayerStore& store, const std::string& diff_id,
                     const os::Cancellation& cancellation) {
  if (!store.has_recipe(diff_id)) {
    ES_TRY(const RecipeSummary summary, store.layer_summary(diff_id));
    const uint64_t bytes = summary.archive_bytes +
                           (store.can_mount_packs() ? kPlainDirectoryBytes : summary.archive_bytes);
    const Status room = os::check_room(os::disk_space(store.layers_dir()), bytes, 0, Room::kLow);
    if (!room.ok()) return Error{Errc::kLimit, room.error().message, Reason::kNoRoom};
    ES_CHECK(pack_object_layer(store, diff_id, {}, cancellation));
    if (!store.has_recipe(diff_id)) return not_found("the layer was removed meanwhile");
  }
  return store.object_layers().retire(diff_id);
}

Status keep_readable_after_rollback(const LayerStore& store, const std::string& diff_id) {
  const ObjectLayers& old = store.object_layers();
  if (!old.must_stay_readable() || old.has_layer(diff_id)) return {};
  ES_CHECK(store.unpack_layer(diff_id));
  const std::string path = old.steps_path(diff_id);
  ES_TRY(const os::FileHandle file, os::create_file(path + ".new", "", 0600));
  ES_CHECK(write_object_steps(store, diff_id, file.get()));
  if (fsync(file.get()) != 0) return os::os_error("cannot sync " + path);
  return os::rename_durably(path + ".new", path);
}

}  // namespace es::layers
