#pragma once
// LayerStore: the directory with a node's images.
//
//   layers/<20 hex digits>/   an unpacked layer, named by its diff ID. The names are short, so that
//                             many layers fit into one mount
//   objects/                  the contents of the layers' files (object_store.h)
//   blobs/sha256/<64 digits>  configurations, manifests and indexes
//   recipes/<64 digits>       tar-split metadata (tar_split.h); named by diff IDs
//   recipes/<64 digits>.chunks  the hashes of a layer's chunks (chunk_index.h); may be missing
//   temporary/                unfinished files; emptied at the start
//
// A layer or blob with its final name is always complete, because it is synced before it is
// renamed. Use it from one thread at a time, unless noted otherwise.

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/layers/chunk_index.h"
#include "platform/linux/layers/layer_unpacker.h"
#include "platform/linux/layers/segment_reader.h"
#include "platform/linux/layers/temporary_directory.h"

namespace es::layers {

class LayerStore {
 public:
  // Errors: kIo.
  static Result<LayerStore> open(std::string dir);
  // Does not touch the directory, which may be on a read-only disk.
  static LayerStore for_reading(std::string dir) { return LayerStore(std::move(dir)); }

  // Creates a directory in temporary/. This and sync() may be called from any thread. Errors: kIo.
  Result<TemporaryDirectory> make_temporary() const {
    return TemporaryDirectory::make(dir_ + "/temporary", objects_dir());
  }
  // Returns the value for LayerLimits::objects. Any thread may call it.
  std::string objects_for_new_layers() const;
  // Makes everything durable that was written until now. Errors: kIo.
  Status sync() const;

  bool has_layer(std::string_view diff_id) const;
  // Moves a synced layer to its final name. If that exists, the new one stays where it is. Errors:
  // kIo; kNotFound if `layer` has no directory (delta_archive.h), and is no longer stored.
  Status add_layer(const UnpackedLayer& layer);
  // Opens the layer as a tar archive. This and blob() may be called from any thread. Errors:
  // kNotFound, kIo.
  Result<std::unique_ptr<LayerArchive>> layer_archive(std::string_view diff_id) const;
  Result<LayerArchive::Sizes> layer_sizes(std::string_view diff_id) const;
  // The next three may be called from any thread. Errors: kNotFound, kIo.
  Result<std::unique_ptr<SegmentReader>> layer_segments(std::string_view diff_id) const;
  // The diff IDs of the layers that have tar-split metadata, the newest first.
  std::vector<std::string> list_layers() const;
  // Returns an index of all layers; never null. It may have to read them, so get it once for an
  // image, and release it afterwards. Callers share an index that is still in use, even if it lacks
  // the newest layers. `required`: diff IDs that it must begin with, if they are stored. If
  // `may_continue` ends the work, the index is incomplete, and is not shared.
  std::shared_ptr<const ChunkIndex> chunk_index(
      const std::vector<std::string>& required = {},
      const ChunkIndex::MayContinue& may_continue = {}) const;
  // Makes the next index read all files again. Any thread may call it.
  void forget_chunk_hashes() const;
  // Writes a blob durably. Errors: kIo.
  Status put_blob(std::string_view digest, std::string_view bytes);
  // Errors: kNotFound, kCorrupt if the blob is damaged, kLimit, kIo.
  Result<std::string> blob(std::string_view digest, size_t max_bytes) const;

  // Removes all other layers and blobs, except mounted layers: tasks use those, even if a damaged
  // index does not list them. Errors: kIo.
  Status keep_only(const std::set<std::string>& diff_ids,
                   const std::set<std::string>& blob_digests);

  // The directory of the layers, and a layer's name in it.
  std::string layers_dir() const { return dir_ + "/layers"; }
  static std::string layer_name(std::string_view diff_id);

 private:
  explicit LayerStore(std::string dir) : dir_(std::move(dir)) {}
  std::string objects_dir() const { return dir_ + "/objects"; }
  std::string blob_path(std::string_view digest) const;
  std::string tar_split_path(std::string_view diff_id) const;

  struct SharedState {
    std::mutex mutex;  // of `index`
    std::weak_ptr<const ChunkIndex> index;
  };

  std::string dir_;
  std::shared_ptr<SharedState> shared_ = std::make_shared<SharedState>();
};

}  // namespace es::layers
