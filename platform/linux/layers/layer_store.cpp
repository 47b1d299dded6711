#include "platform/linux/layers/layer_store.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>

#include "core/base/assert.h"
#include "core/model/image_reference.h"
#include "platform/linux/layers/object_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

namespace {

constexpr std::string_view kAlgorithm = "sha256:";
constexpr size_t kLayerNameDigits = 20;       // 128 such names fit into the options of one mount
constexpr size_t kMaxMountsBytes = 64 << 20;  // enough for the tasks of any board

// After a disk error, assumes that the file exists.
bool exists(const std::string& path) {
  struct stat info{};
  return lstat(path.c_str(), &info) == 0 || errno != ENOENT;
}

// Calls `remove` with the path of everything in the directory for whose name `keep` returns false.
Status remove_except(
    const std::string& directory, const std::function<bool(const std::string&)>& keep,
    const std::function<Status(const std::string&)>& remove = [](const std::string& path) {
      return os::remove_tree(path);
    }) {
  os::DirectoryReader names(directory);
  if (!names) return os::os_error("cannot read " + directory);
  while (const dirent* entry = names.next()) {
    if (!keep(entry->d_name)) ES_CHECK(remove(directory + "/" + entry->d_name));
  }
  return {};
}

}  // namespace

Result<LayerStore> LayerStore::open(std::string dir) {
  LayerStore store(std::move(dir));
  for (const char* name : {"/layers", "/recipes", "/temporary", "/blobs/sha256"}) {
    ES_CHECK(os::make_directories(store.dir_ + name, 0700));
  }
  ES_CHECK(remove_except(
      store.dir_ + "/temporary", [](const std::string&) { return false; },
      [&](const std::string& path) {
        return TemporaryDirectory::remove(path, store.objects_dir());
      }));
  return store;
}

// Every Linux since 4.19 has metacopy; its configuration only sets the default.
std::string LayerStore::objects_for_new_layers() const {
  const bool lacks_metacopy =
      os::exists("/sys/module/overlay") && !os::exists("/sys/module/overlay/parameters/metacopy");
  return lacks_metacopy ? std::string() : objects_dir();
}

Status LayerStore::sync() const {
  const os::FileHandle directory(::open(dir_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory || syncfs(directory.get()) != 0) return os::os_error("cannot sync " + dir_);
  return {};
}

std::string LayerStore::layer_name(std::string_view diff_id) {
  ES_ASSERT(is_digest(diff_id));
  return std::string(diff_id.substr(kAlgorithm.size(), kLayerNameDigits));
}

bool LayerStore::has_layer(std::string_view diff_id) const {
  const std::string layer = layers_dir() + "/" + layer_name(diff_id);
  return exists(layer) && form_of(layer) != LayerForm::kDamaged;
}

Status LayerStore::add_layer(const UnpackedLayer& layer) {
  if (layer.directory.empty() && !has_layer(layer.diff_id))
    return not_found("the layer " + layer.diff_id.substr(7, 12) + " was removed during the load");
  if (layer.directory.empty()) return {};
  if (!has_layer(layer.diff_id))
    ES_CHECK(os::rename_durably(layer.directory, layers_dir() + "/" + layer_name(layer.diff_id)));
  if (exists(tar_split_path(layer.diff_id))) return {};
  return os::rename_durably(layer.tar_split_path(), tar_split_path(layer.diff_id));
}

Result<std::unique_ptr<LayerArchive>> LayerStore::layer_archive(std::string_view diff_id) const {
  return LayerArchive::open(layers_dir() + "/" + layer_name(diff_id), tar_split_path(diff_id));
}

Result<LayerArchive::Sizes> LayerStore::layer_sizes(std::string_view diff_id) const {
  ES_TRY(const auto archive, layer_archive(diff_id));
  return archive->skip(UINT64_MAX);
}

Result<std::unique_ptr<SegmentReader>> LayerStore::layer_segments(std::string_view diff_id) const {
  ES_TRY(TarSplitReader steps,
         TarSplitReader::open(layers_dir() + "/" + layer_name(diff_id), tar_split_path(diff_id)));
  return std::make_unique<SegmentReader>(std::move(steps), true);
}

std::vector<std::string> LayerStore::list_layers() const {
  std::set<std::pair<uint64_t, std::string>, std::greater<>> by_time;
  os::DirectoryReader names(dir_ + "/recipes");
  while (const dirent* entry = names ? names.next() : nullptr) {
    const std::string diff_id = std::string(kAlgorithm) + entry->d_name;
    struct stat info{};
    if (!is_digest(diff_id) || !has_layer(diff_id) ||
        fstatat(names.descriptor(), entry->d_name, &info, 0) != 0)
      continue;
    by_time.emplace(static_cast<uint64_t>(info.st_mtime), diff_id);
  }
  std::vector<std::string> diff_ids;
  for (const auto& [time, diff_id] : by_time) diff_ids.push_back(diff_id);
  return diff_ids;
}

std::shared_ptr<const ChunkIndex> LayerStore::chunk_index(
    const std::vector<std::string>& required, const ChunkIndex::MayContinue& may_continue) const {
  const std::lock_guard lock(shared_->mutex);
  std::shared_ptr<const ChunkIndex> index = shared_->index.lock();
  if (index && required.empty()) return index;
  std::vector<ChunkIndex::Layer> layers;
  const std::vector<std::string> stored = list_layers();
  for (const bool is_required : {true, false}) {
    for (const std::string& diff_id : stored) {
      if ((std::ranges::count(required, diff_id) > 0) == is_required)
        layers.push_back({layers_dir() + "/" + layer_name(diff_id), tar_split_path(diff_id)});
    }
  }
  index = std::make_shared<const ChunkIndex>(std::move(layers), may_continue);
  if (!may_continue || may_continue()) shared_->index = index;
  return index;
}

void LayerStore::forget_chunk_hashes() const {
  const std::lock_guard lock(shared_->mutex);
  for (const std::string& diff_id : list_layers())
    unlink((tar_split_path(diff_id) + std::string(ChunkIndex::kCacheSuffix)).c_str());
}

std::string LayerStore::tar_split_path(std::string_view diff_id) const {
  ES_ASSERT(is_digest(diff_id));
  return dir_ + "/recipes/" + std::string(diff_id.substr(kAlgorithm.size()));
}

std::string LayerStore::blob_path(std::string_view digest) const {
  ES_ASSERT(is_digest(digest));
  return dir_ + "/blobs/sha256/" + std::string(digest.substr(kAlgorithm.size()));
}

Status LayerStore::put_blob(std::string_view digest, std::string_view bytes) {
  return os::write_file_atomically(blob_path(digest), bytes, 0600);
}

Result<std::string> LayerStore::blob(std::string_view digest, size_t max_bytes) const {
  ES_TRY(std::string bytes, os::read_file(blob_path(digest), max_bytes));
  if (digest_of(bytes) != digest) return corrupt(blob_path(digest) + " is damaged");
  return bytes;
}

Status LayerStore::keep_only(const std::set<std::string>& diff_ids,
                             const std::set<std::string>& blob_digests) {
  std::set<std::string> layers;
  for (const std::string& diff_id : diff_ids) layers.insert(layer_name(diff_id));
  // Removes the blobs first. If this is interrupted, an image has no configuration and does not
  // count. With an incomplete layer, it would look complete.
  ES_CHECK(remove_except(dir_ + "/blobs/sha256", [&](const std::string& name) {
    return blob_digests.contains(std::string(kAlgorithm) + name);
  }));
  ES_CHECK(remove_except(dir_ + "/recipes", [&](const std::string& name) {
    const size_t suffix_bytes =
        name.ends_with(ChunkIndex::kCacheSuffix) ? ChunkIndex::kCacheSuffix.size() : 0;
    return diff_ids.contains(std::string(kAlgorithm) + name.substr(0, name.size() - suffix_bytes));
  }));
  ES_TRY(const std::string mounts, os::read_file("/proc/self/mounts", kMaxMountsBytes));
  return remove_except(
      layers_dir(),
      [&](const std::string& name) {
        return layers.contains(name) || mounts.find(name) != mounts.npos;
      },
      [&](const std::string& path) { return remove_layer(objects_dir(), path); });
}

}  // namespace es::layers
