// The part of LayerStore that gives overlayfs its lower layers: mounted packs, or plain directories.

#include <algorithm>

#include "platform/linux/layers/layer_directory.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"

namespace es::layers {

namespace {

// To unpack a larger layer would cost the card more than its mount costs the memory.
constexpr uint64_t kMaxUnpackedForMemoryBytes = 128 << 20;

// A pack's file is cached beside the files that come from it, and a task pays for both. That doubles the
// memory for data that does not compress. Direct I/O ends this, but a cold start of a program then needs
// 1.7 times the requests. So it is for packs of which a third is such data.
bool needs_direct_io(Recipe& recipe, PackId pack) {
  constexpr uint64_t kMinDoubledBytes = 8 << 20;
  uint64_t all_bytes = 0;
  uint64_t doubled_bytes = 0;
  uint64_t last_position = 0;
  const Status read = recipe.for_each_extent([&](uint32_t, const Extent& extent) {
    if (extent.pack != pack || std::exchange(last_position, extent.position) == extent.position)
      return Status();
    all_bytes += extent.stored_bytes;
    if (extent.stored_bytes > kPackBlockBytes * 3 / 4) doubled_bytes += extent.stored_bytes;
    return Status();
  });
  return read.ok() && doubled_bytes >= std::max(kMinDoubledBytes, all_bytes / 3);
}

}  // namespace

// Returns a directory of a mounted pack, as the options of an overlay name it.
std::string LayerStore::lower_path(PackId pack, std::string_view layer) {
  return "../mnt/" + pack_name(pack) + "/" + std::string(layer);
}

bool LayerStore::can_mount_packs() const {
  // Several layers may be written at once, and each would unmount the test file of another.
  const std::lock_guard lock(shared_->test_mutex);
  if (!shared_->can_mount_packs) shared_->can_mount_packs = try_pack_mount(dir_ + "/mnt/test").ok();
  return shared_->can_mount_packs;
}

// A layer that cannot be unpacked is mounted all the same, because its task matters more than the memory.
void LayerStore::limit_mounts(const std::vector<std::string>& diff_ids, size_t max_mounts) const {
  const std::vector<std::string> packs = os::list_names(packs_dir()).value_or({});
  if (packs.size() <= max_mounts) return;
  const std::string mounts = read_mounts().value_or("");
  std::set<std::string> mounted;
  for (const std::string& name : packs) {
    if (mounts.find("../mnt/" + name + "/") != std::string::npos) mounted.insert(name);
  }
  std::multimap<uint64_t, std::pair<std::string, RecipeSummary>, std::greater<>> by_size;
  for (const std::string& diff_id : diff_ids) {
    if (os::may_exist(layers_dir() + "/" + layer_name(diff_id))) continue;
    if (const auto layer = layer_summary(diff_id); layer.ok())
      by_size.emplace(layer->archive_bytes, std::pair(diff_id, *layer));
  }
  for (const auto& [bytes, layer] : by_size) {
    std::set<std::string> with_layer = mounted;
    for (const auto& [pack, checksum] : layer.second.packs) with_layer.insert(pack_name(pack));
    const bool is_unpacked =
        with_layer.size() > std::max(max_mounts, mounted.size()) &&
        bytes <= kMaxUnpackedForMemoryBytes &&
        os::check_room(os::disk_space(layers_dir()), 2 * bytes, 0, Room::kLow).ok() &&
        unpack_layer(layer.first).ok();
    if (!is_unpacked) mounted = std::move(with_layer);
  }
}

Result<LowerLayers> LayerStore::mount_layers(const std::vector<std::string>& diff_ids,
                                             size_t max_mounts) const {
  limit_mounts(diff_ids, max_mounts);
  LowerLayers lower;
  lower.lock = object_layers().lock_directories();
  for (const std::string& diff_id : diff_ids) {
    if (!os::may_exist(layers_dir() + "/" + layer_name(diff_id))) {
      if (can_mount_packs() && mount_packs(diff_id, lower).ok()) continue;
      // An update of the kernel may have taken the modules, or only the tables may be damaged.
      ES_CHECK(unpack_layer(diff_id));
    }
    lower.trees.push_back(layer_name(diff_id));
    object_layers().add_objects(diff_id, lower);
  }
  return lower;
}

Status LayerStore::mount_packs(const std::string& diff_id, LowerLayers& lower) const {
  ES_TRY(Recipe recipe, Recipe::open(recipe_path(diff_id)));
  const RecipeSummary& layer = recipe.summary();
  for (const auto& [pack, checksum] : layer.packs) {
    if (lower.mounts.contains(pack)) continue;
    ES_TRY(PackMount mount,
           PackMount::mount(packs_dir() + "/" + pack_name(pack), dir_ + "/mnt/" + pack_name(pack),
                            [&recipe, id = pack] { return needs_direct_io(recipe, id); }));
    lower.mounts.emplace(pack, std::move(mount));
  }
  lower.trees.push_back(lower_path(layer.pack, kTreeLayer));
  for (const auto& [pack, checksum] : layer.packs) {
    if (pack != layer.pack) lower.objects.insert(lower_path(pack, kObjectsLayer));
  }
  return {};
}

Status LayerStore::unpack_layer(const std::string& diff_id) const {
  if (os::may_exist(layers_dir() + "/" + layer_name(diff_id))) return {};
  ES_TRY(Recipe recipe, Recipe::open(recipe_path(diff_id)));
  ES_TRY(const auto archive, layer_archive(diff_id));
  TarReader tar(*archive);
  LayerTree tree(dir_ + "/temporary");
  const LayerLimits limits;
  ES_CHECK(tree.read(tar, limits, [](const TarEntry&, uint32_t) { return Status(); }));
  NewLayer files;
  files.directory = dir_ + "/temporary/" + layer_name(diff_id);
  ES_CHECK(write_layer_directory(tree, recipe, packs_dir(), files.directory, limits));
  ES_CHECK(sync());
  return os::rename_durably(files.directory, layers_dir() + "/" + layer_name(diff_id));
}

}  // namespace es::layers
