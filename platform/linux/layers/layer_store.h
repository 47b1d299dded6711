#pragma once
// LayerStore: the directory with a node's images (docs/internals/formats/packed-layer.md).
//
//   recipes/<64 digits>.recipe   what a layer consists of (recipe.h); named by its diff ID
//   recipes/<8 digits>.replaced  that of a damaged layer, while tasks still use it
//   packs/<8 digits>             the tree and the new contents of a layer (pack.h)
//   layers/<20 digits>/          a layer as a plain directory, if its pack is not mounted. The names
//                                are short, so that many layers fit into one mount
//   mnt/<8 digits>/              the mount point of a pack (pack_mount.h)
//   blobs/sha256/<64 digits>     configurations, manifests and indexes
//   temporary/                   unfinished files; emptied at the start
//
// A layer exists once its recipe has its final name, which it gets after all its files are synced.
// The store also serves the layers of feature level 11 that are not converted yet (object_layers.h).
// The constant functions may be called from any thread; the others from one thread at a time.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/layers/chunk_index.h"
#include "platform/linux/layers/new_layer.h"
#include "platform/linux/layers/object_layers.h"
#include "platform/linux/layers/overlay.h"
#include "platform/linux/layers/segment_reader.h"
#include "platform/linux/os/cancellation.h"

namespace es::layers {

class LayerStore {
 public:
  // Errors: kIo.
  static Result<LayerStore> open(std::string dir);
  // Does not touch the directory, which may be on a read-only disk.
  static LayerStore for_reading(std::string dir) { return LayerStore(std::move(dir)); }

  // Returns the files for pack_blob(). What they use of older packs stays. Errors: kIo.
  Result<std::shared_ptr<NewLayer>> begin_layer() const;
  // Makes everything durable that was written until now. Errors: kIo.
  Status sync() const;
  // Takes the files of a synced layer, unless the store has it, and it is not damaged. Errors: kIo;
  // kNotFound if `layer` has no files (delta_archive.h), and is no longer stored.
  Status add_layer(const PackedLayer& layer);
  // Like add_layer(), for a layer of objects. Its old form stays in use until ObjectLayers::retire().
  Status add_converted_layer(const PackedLayer& layer) const;
  const ObjectLayers& object_layers() const { return *object_layers_; }

  // Also true for a damaged layer, because most of it may work.
  bool has_layer(std::string_view diff_id) const;
  // False for a layer that has only its objects.
  bool has_recipe(std::string_view diff_id) const;
  bool has_intact_layer(const std::string& diff_id) const;
  // The diff IDs of all layers, the newest first, and those without a recipe last.
  std::vector<std::string> list_layers() const;
  // Errors of these four: kNotFound, kCorrupt, kIo.
  Result<RecipeSummary> layer_summary(std::string_view diff_id) const;
  Result<std::unique_ptr<TarSteps>> layer_steps(std::string_view diff_id) const;
  Result<std::unique_ptr<LayerArchive>> layer_archive(std::string_view diff_id) const;
  Result<std::unique_ptr<SegmentReader>> layer_segments(std::string_view diff_id) const;
  // Returns an index of all chunks that are not known to be damaged; never null. Callers share an index that is
  // still in use, even if it lacks the newest layers. `required`: diff IDs that it must begin with,
  // if they are stored.
  std::shared_ptr<const ChunkIndex> chunk_index(
      const std::vector<std::string>& required = {}) const;

  // Reads the recipe, and all that the layer uses of packs, from the disk. Remembers whether it is
  // damaged until it is replaced, or verified again. Errors: kCorrupt if it is damaged; kNotFound,
  // kIo, kPrecondition if it was cancelled.
  Status verify_layer(const std::string& diff_id, const os::Cancellation& cancellation) const;
  // True if the layer was found damaged, but none of its contents was.
  bool has_only_damaged_tables(const std::string& diff_id) const;
  // Does not access the disk.
  std::set<std::string> damaged_layers() const;

  // True once the kernel has mounted a test file. Until then, each call tries it.
  bool can_mount_packs() const;
  // Prepares the layers of an image, lowest first, for Overlay::mount(). If the kernel does not mount
  // the packs of a layer, this writes its plain directory, which takes long. It does the same for the
  // smallest layers if the board would have more than `max_mounts` packs mounted. Call it from one thread
  // at a time. Errors: kNotFound, kCorrupt, kLimit, kIo.
  Result<LowerLayers> mount_layers(const std::vector<std::string>& diff_ids,
                                   size_t max_mounts = affordable_pack_mounts()) const;
  // Writes the plain directory of a layer, unless it has one. Errors: as for mount_layers().
  Status unpack_layer(const std::string& diff_id) const;

  // Writes a blob durably. Errors: kIo.
  Status put_blob(std::string_view digest, std::string_view bytes);
  // Errors: kNotFound, kCorrupt if the blob is damaged, kLimit, kIo.
  Result<std::string> blob(std::string_view digest, size_t max_bytes) const;

  // Removes all other layers and blobs, except mounted layers: tasks use those, even if a damaged
  // index does not list them. Errors: kIo.
  Status keep_only(const std::set<std::string>& diff_ids,
                   const std::set<std::string>& blob_digests);

  std::string packs_dir() const { return dir_ + "/packs"; }
  // The directory of the plain layers, and a layer's name in it.
  std::string layers_dir() const { return dir_ + "/layers"; }
  static std::string layer_name(std::string_view diff_id);

 private:
  explicit LayerStore(std::string dir) : dir_(std::move(dir)) {}
  std::string blob_path(std::string_view digest) const;
  std::string recipe_path(std::string_view diff_id) const;
  static std::string lower_path(PackId pack, std::string_view layer);
  void limit_mounts(const std::vector<std::string>& diff_ids, size_t max_mounts) const;
  Status mount_packs(const std::string& diff_id, LowerLayers& lower) const;
  Status make_pack_directories() const;
  bool has_only_objects(std::string_view diff_id) const;
  Status verify_digest(const std::string& diff_id, const os::Cancellation& cancellation) const;
  Status collect_packs();

  struct SharedState {
    std::mutex conversion_mutex;
    std::mutex index_mutex;
    std::weak_ptr<const ChunkIndex> index;
    std::mutex mutex;  // of the next two
    std::vector<std::weak_ptr<NewLayer>> new_layers;
    std::map<std::string, std::set<uint32_t>> damaged;  // diff ID -> its damaged extents, if any
    std::mutex test_mutex;
    bool can_mount_packs = false;
  };

  std::string dir_;
  std::shared_ptr<SharedState> shared_ = std::make_shared<SharedState>();
  std::shared_ptr<ObjectLayers> object_layers_ = std::make_shared<ObjectLayers>(dir_);
};

}  // namespace es::layers
