#include "platform/linux/layers/layer_store.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>

#include "core/base/assert.h"
#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/layers/pack_collector.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

namespace {

constexpr std::string_view kAlgorithm = "sha256:";
constexpr std::string_view kRecipeSuffix = ".recipe";
constexpr size_t kLayerNameDigits = 20;  // 128 such names fit into the options of one mount

// Removes everything in the directory for whose name `keep` returns false.
Status remove_except(const std::string& directory,
                     const std::function<bool(const std::string&)>& keep) {
  ES_TRY(const std::vector<std::string> names, os::list_names(directory));
  for (const std::string& name : names) {
    if (!keep(name)) ES_CHECK(os::remove_tree(directory + "/" + name));
  }
  return {};
}

// Returns an empty text for a file with another name.
std::string diff_id_of_recipe(const std::string& name) {
  const std::string diff_id = std::string(kAlgorithm) + name.substr(0, name.find('.'));
  return name.ends_with(kRecipeSuffix) && is_digest(diff_id) ? diff_id : "";
}

// Goes on after a damaged block, so that a repair needs to fetch only `damaged_extents`.
Status verify_blocks(Recipe& recipe, PackReader& packs, const os::Cancellation& cancellation,
                     std::set<uint32_t>& damaged_extents) {
  Status damage;
  Extent last;
  const auto verify = [&](uint32_t number, const Extent& extent) -> Status {
    ES_CHECK(cancellation.check());
    if (extent.pack == last.pack && extent.position == last.position &&
        extent.stored_bytes == last.stored_bytes)
      return {};
    const auto stored = packs.read_stored(extent);
    if (stored.ok()) {
      last = extent;
      return {};
    }
    if (stored.error().code != Errc::kCorrupt) return stored.error();
    damage = stored.error();
    damaged_extents.insert(number);
    return {};
  };
  ES_CHECK(recipe.for_each_extent(verify));
  return damage;
}

Status verify_files(Recipe& recipe, PackReader& packs, const os::Cancellation& cancellation,
                    std::set<uint32_t>& damaged_extents) {
  for (const auto& [pack, checksum] : recipe.summary().packs) packs.drop_cache(pack);
  ES_CHECK(verify_blocks(recipe, packs, cancellation, damaged_extents));
  for (const auto& [pack, checksum] : recipe.summary().packs) {
    ES_TRY(const uint64_t found, packs.checksum_of_tables(pack));
    if (found != checksum) return damaged_pack(pack);
  }
  for (uint64_t position = 0;;) {
    ES_TRY(const std::string steps, recipe.read_record(position));
    if (steps.empty()) return {};
  }
}

}  // namespace

Result<LayerStore> LayerStore::open(std::string dir) {
  LayerStore store(std::move(dir));
  // A store of feature level 11 must open on a full disk, too. begin_layer() tries these again.
  (void)store.make_pack_directories();
  for (const char* name : {"/layers", "/recipes", "/temporary", "/blobs/sha256"})
    ES_CHECK(os::make_directories(store.dir_ + name, 0700));
  ES_CHECK(remove_except(store.dir_ + "/temporary", [](const std::string&) { return false; }));
  // An earlier daemon may have ended while it mounted an image.
  for (const std::string& name : os::list_names(store.dir_ + "/mnt").value_or({}))
    umount2((store.dir_ + "/mnt/" + name).c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  return store;
}

Status LayerStore::make_pack_directories() const {
  ES_CHECK(object_layers().adopt());
  ES_CHECK(os::make_directories(dir_ + "/mnt", 0700));
  return os::make_directories(packs_dir(), 0700);
}

// The layer is registered before its pack exists, so that the garbage collection never takes that.
Result<std::shared_ptr<NewLayer>> LayerStore::begin_layer() const {
  if (!os::exists(packs_dir())) ES_CHECK(make_pack_directories());
  const auto layer = std::make_shared<NewLayer>(dir_ + "/temporary");
  const auto path = [&] { return packs_dir() + "/" + pack_name(layer->pack); };
  do {
    layer->pack = static_cast<PackId>(crypto::OsRandom().next());
  } while (layer->pack == 0 || os::exists(path()));
  {
    const std::lock_guard lock(shared_->mutex);
    std::erase_if(shared_->new_layers, [](const auto& one) { return one.expired(); });
    shared_->new_layers.push_back(layer);
  }
  ES_CHECK(os::create_file(path(), "", 0600));
  layer->pack_path = path();
  layer->directory = dir_ + "/temporary/" + pack_name(layer->pack);
  layer->recipe_path = layer->directory + std::string(kRecipeSuffix);
  return layer;
}

Status LayerStore::sync() const {
  const os::FileHandle directory(::open(dir_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory || !os::sync_file_system(directory.get()))
    return os::os_error("cannot sync " + dir_);
  return {};
}

std::string LayerStore::layer_name(std::string_view diff_id) {
  ES_ASSERT(is_digest(diff_id));
  return std::string(diff_id.substr(kAlgorithm.size(), kLayerNameDigits));
}

bool LayerStore::has_recipe(std::string_view diff_id) const {
  return os::may_exist(recipe_path(diff_id));
}

// The objects are asked for first, because a conversion adds the recipe before it removes them.
bool LayerStore::has_layer(std::string_view diff_id) const {
  return object_layers().has_layer(diff_id) || has_recipe(diff_id);
}

bool LayerStore::has_only_objects(std::string_view diff_id) const {
  return !has_recipe(diff_id) && object_layers().has_layer(diff_id);
}

bool LayerStore::has_intact_layer(const std::string& diff_id) const {
  return !damaged_layers().contains(diff_id) && layer_summary(diff_id).ok();
}

Status LayerStore::add_layer(const PackedLayer& layer) {
  if (!layer.files && !has_layer(layer.diff_id))
    return not_found("the layer " + layer.diff_id.substr(7, 12) + " was removed during the load");
  if (!layer.files || has_intact_layer(layer.diff_id)) return {};
  if (has_only_objects(layer.diff_id)) {
    ES_CHECK(add_converted_layer(layer));
    return object_layers().retire(layer.diff_id);
  }
  NewLayer& files = *layer.files;
  const std::string recipe = recipe_path(layer.diff_id);
  const std::string directory = layers_dir() + "/" + layer_name(layer.diff_id);
  // Running tasks still need what the damaged layer uses of older packs.
  const std::string replaced = dir_ + "/recipes/" + pack_name(files.pack) + ".replaced";
  if (link(recipe.c_str(), replaced.c_str()) != 0) {
    if (errno != ENOENT) return os::os_error("cannot create " + replaced);
    ES_CHECK(os::remove_tree(directory));  // an interrupted removal may have left a part
  }
  if (os::may_exist(files.directory) && !os::may_exist(directory))
    ES_CHECK(os::rename_durably(files.directory, directory));
  files.pack_path.clear();  // the recipe may have its name even after an error
  ES_CHECK(os::rename_durably(files.recipe_path, recipe));
  const std::lock_guard lock(shared_->mutex);
  shared_->damaged.erase(layer.diff_id);
  return {};
}

Status LayerStore::add_converted_layer(const PackedLayer& layer) const {
  const std::lock_guard conversion_lock(shared_->conversion_mutex);
  if (has_recipe(layer.diff_id)) return {};
  NewLayer& files = *layer.files;
  ES_CHECK(object_layers().stage(layer.diff_id, files.directory));
  files.pack_path.clear();  // The recipe may have its name even after an error.
  ES_CHECK(os::rename_durably(files.recipe_path, recipe_path(layer.diff_id)));
  const std::lock_guard lock(shared_->mutex);
  shared_->damaged.erase(layer.diff_id);
  return {};
}

Result<RecipeSummary> LayerStore::layer_summary(std::string_view diff_id) const {
  const auto lock = object_layers().lock_directories();
  if (has_only_objects(diff_id)) return object_layers().summary_of(diff_id);
  ES_TRY(const Recipe recipe, Recipe::open(recipe_path(diff_id)));
  return recipe.summary();
}

Result<std::unique_ptr<TarSteps>> LayerStore::layer_steps(std::string_view diff_id) const {
  const auto lock = object_layers().lock_directories();
  if (has_only_objects(diff_id)) return object_layers().steps_of(diff_id);
  ES_TRY(Recipe recipe, Recipe::open(recipe_path(diff_id)));
  return {std::make_unique<TarSplitReader>(std::move(recipe), packs_dir())};
}

Result<std::unique_ptr<LayerArchive>> LayerStore::layer_archive(std::string_view diff_id) const {
  ES_TRY(auto steps, layer_steps(diff_id));
  return std::make_unique<LayerArchive>(std::move(steps));
}

Result<std::unique_ptr<SegmentReader>> LayerStore::layer_segments(std::string_view diff_id) const {
  ES_TRY(auto steps, layer_steps(diff_id));
  return std::make_unique<SegmentReader>(std::move(steps), true);
}

std::vector<std::string> LayerStore::list_layers() const {
  std::set<std::tuple<int64_t, int64_t, std::string>, std::greater<>> by_time;
  for (const std::string& name : os::list_names(dir_ + "/recipes").value_or({})) {
    const std::string diff_id = diff_id_of_recipe(name);
    struct stat info{};
    if (!diff_id.empty() && stat(recipe_path(diff_id).c_str(), &info) == 0)
      by_time.emplace(info.st_mtim.tv_sec, info.st_mtim.tv_nsec, diff_id);
  }
  std::vector<std::string> diff_ids;
  for (const auto& one : by_time) diff_ids.push_back(std::get<std::string>(one));
  for (const std::string& diff_id : object_layers().list_layers()) {
    if (has_only_objects(diff_id)) diff_ids.push_back(diff_id);
  }
  return diff_ids;
}

std::shared_ptr<const ChunkIndex> LayerStore::chunk_index(
    const std::vector<std::string>& required) const {
  const std::lock_guard lock(shared_->index_mutex);
  std::shared_ptr<const ChunkIndex> index = shared_->index.lock();
  if (index && required.empty()) return index;
  auto damaged = [&] {
    const std::lock_guard damage_lock(shared_->mutex);
    return shared_->damaged;
  }();
  std::vector<ChunkIndex::Layer> layers;
  const std::vector<std::string> stored = list_layers();
  for (const bool is_required : {true, false}) {
    for (const std::string& diff_id : stored) {
      if ((std::ranges::count(required, diff_id) > 0) == is_required)
        layers.push_back({recipe_path(diff_id), std::move(damaged[diff_id])});
    }
  }
  shared_->index = index = std::make_shared<const ChunkIndex>(layers, packs_dir());
  return index;
}

// Objects have no checksums.
Status LayerStore::verify_digest(const std::string& diff_id,
                                 const os::Cancellation& cancellation) const {
  ES_TRY(auto archive, layer_archive(diff_id));
  VerifiedSource verified(
      std::move(archive), diff_id,
      corrupt("the layer " + diff_id.substr(7, 12) + " does not match its digest"));
  CancellableSource source(verified, cancellation);
  Status read = skip_all(source);
  if (!has_only_objects(diff_id)) return not_found("the layer was removed or replaced meanwhile");
  const std::lock_guard lock(shared_->mutex);
  if (read.ok())
    shared_->damaged.erase(diff_id);
  else if (read.error().code == Errc::kCorrupt)
    shared_->damaged.try_emplace(diff_id);
  return read;
}

Status LayerStore::verify_layer(const std::string& diff_id,
                                const os::Cancellation& cancellation) const {
  if (has_only_objects(diff_id)) return verify_digest(diff_id, cancellation);
  auto recipe = Recipe::open(recipe_path(diff_id));
  PackReader packs(packs_dir());
  std::set<uint32_t> damaged_extents;
  Status verified =
      recipe.ok() ? verify_files(*recipe, packs, cancellation, damaged_extents) : recipe.error();
  if (recipe.ok()) {
    for (const auto& [pack, checksum] : recipe->summary().packs) packs.drop_cache(pack);
  }
  if (recipe.ok() && layer_summary(diff_id).value_or({}).pack != recipe->summary().pack)
    return not_found("the layer was removed or replaced meanwhile");
  const std::lock_guard lock(shared_->mutex);
  if (verified.ok())
    shared_->damaged.erase(diff_id);
  else if (verified.error().code == Errc::kCorrupt)
    shared_->damaged[diff_id] = std::move(damaged_extents);
  return verified;
}

bool LayerStore::has_only_damaged_tables(const std::string& diff_id) const {
  if (!has_recipe(diff_id)) return false;
  const std::lock_guard lock(shared_->mutex);
  const auto found = shared_->damaged.find(diff_id);
  return found != shared_->damaged.end() && found->second.empty();
}

std::set<std::string> LayerStore::damaged_layers() const {
  const std::lock_guard lock(shared_->mutex);
  std::set<std::string> diff_ids;
  for (const auto& [diff_id, extents] : shared_->damaged) diff_ids.insert(diff_id);
  return diff_ids;
}

std::string LayerStore::recipe_path(std::string_view diff_id) const {
  ES_ASSERT(is_digest(diff_id));
  return dir_ + "/recipes/" + std::string(diff_id.substr(kAlgorithm.size())) +
         std::string(kRecipeSuffix);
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
  // Removes the blobs first. If this is interrupted, an image has no configuration and does not
  // count. With an incomplete layer, it would look complete.
  ES_CHECK(remove_except(dir_ + "/blobs/sha256", [&](const std::string& name) {
    return blob_digests.contains(std::string(kAlgorithm) + name);
  }));
  ES_TRY(const std::string mounts, read_mounts());
  ES_CHECK(object_layers().keep_only(diff_ids, mounts));
  const auto is_mounted = [&](const std::string& lower) {
    return mounts.find(lower) != mounts.npos;
  };
  bool has_removed = false;
  ES_CHECK(remove_except(dir_ + "/recipes", [&](const std::string& name) {
    const std::string diff_id = diff_id_of_recipe(name);
    if (diff_ids.contains(diff_id) || ObjectLayers::owns_recipe(name)) return true;
    const auto recipe = Recipe::open(dir_ + "/recipes/" + name);
    if (recipe.ok() && (is_mounted(lower_path(recipe->summary().pack, kTreeLayer)) ||
                        (!diff_id.empty() && is_mounted(layer_name(diff_id)))))
      return true;
    has_removed = true;
    return false;
  }));
  {
    const std::lock_guard lock(shared_->mutex);
    std::erase_if(shared_->damaged, [&](const auto& one) { return !has_layer(one.first); });
  }
  // After a power cut, no recipe may return whose files have gone.
  if (has_removed) {
    ES_TRY(const os::FileHandle recipes, os::open_file(dir_ + "/recipes", O_RDONLY | O_DIRECTORY));
    (void)os::sync_directory(recipes.get());  // a full disk must not stop a removal
  }
  ES_CHECK(collect_packs());
  std::set<std::string> directories;
  for (const std::string& diff_id : diff_ids) directories.insert(layer_name(diff_id));
  return remove_except(layers_dir(), [&](const std::string& name) {
    return directories.contains(name) || is_mounted(name);
  });
}

// The order matters to ContentWriter: the recipes have been removed before the extents of the new
// layers are read.
Status LayerStore::collect_packs() {
  if (!os::may_exist(packs_dir())) return {};
  PackCollector collector(packs_dir());
  std::vector<std::shared_ptr<NewLayer>> new_layers;
  {
    const std::lock_guard lock(shared_->mutex);
    for (const auto& one : shared_->new_layers) {
      if (auto layer = one.lock()) new_layers.push_back(std::move(layer));
    }
  }
  for (const auto& layer : new_layers) collector.keep_pack(layer->pack);
  ES_TRY(const std::vector<std::string> names, os::list_names(dir_ + "/recipes"));
  std::map<std::string, RecipeSummary> layers;  // by the path of the recipe
  for (const std::string& name : names) {
    if (ObjectLayers::owns_recipe(name)) continue;
    const std::string path = dir_ + "/recipes/" + name;
    const auto recipe = Recipe::open(path);
    // Nothing says which packs such a layer needs, and the next read may succeed. So all packs stay
    // until it has been replaced or removed.
    if (!recipe.ok()) return {};
    collector.keep_pack((layers[path] = recipe->summary()).pack);
  }
  for (const auto& [path, summary] : layers) {
    if (!collector.needs_extents(summary)) continue;
    ES_TRY(Recipe recipe, Recipe::open(path));
    const Status read = recipe.for_each_extent([&](uint32_t, const Extent& extent) {
      collector.keep_extent(extent);
      return Status();
    });
    if (read.ok()) continue;
    for (const auto& [pack, checksum] : summary.packs) collector.keep_pack(pack);
  }
  for (const auto& layer : new_layers) {
    for (uint32_t number = 0; number < layer->extents->size(); ++number)
      collector.keep_extent(layer->extents->get(number));
  }
  ES_TRY(const std::vector<PackId> removed, collector.collect());
  for (const PackId pack : removed) rmdir((dir_ + "/mnt/" + pack_name(pack)).c_str());
  return {};
}

}  // namespace es::layers
