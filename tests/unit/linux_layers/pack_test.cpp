// Packed layers: which contents they share, what their removal frees, and what tasks see.

#include <doctest.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <functional>
#include <thread>

#include "platform/linux/os/directory.h"
#include "tests/unit/linux_layers/compress.h"
#include "tests/unit/linux_layers/stored_layers.h"

namespace es::layers {

namespace {

const LayerLimits kMounted{.min_mounted_bytes = 0};
constexpr size_t kPartBytes = 300'000;

// Each seed stands for a file. The first one is too early to be shared.
TarBuilder files_of(const std::vector<uint64_t>& seeds) {
  TarBuilder tar;
  tar.file("padding", std::string(128 << 10, 'p'));
  for (size_t i = 0; i < seeds.size(); ++i)
    tar.file("f" + std::to_string(i), incompressible(seeds[i], kPartBytes));
  return tar;
}

std::vector<uint64_t> seeds_from(uint64_t first, size_t count) {
  std::vector<uint64_t> seeds;
  while (seeds.size() < count) seeds.push_back(first++);
  return seeds;
}

// In files of kPartBytes, rounded.
size_t parts_on_disk(const std::string& path) {
  size_t bytes = 0;
  const auto add = [&](const std::string& file) {
    struct stat info{};
    if (stat(file.c_str(), &info) == 0) bytes += static_cast<size_t>(info.st_blocks) * 512;
  };
  if (!std::filesystem::is_directory(path))
    add(path);
  else
    for (const auto& entry : std::filesystem::directory_iterator(path)) add(entry.path());
  return (bytes + kPartBytes / 2) / kPartBytes;
}

size_t count_loop_devices(const StoredLayers& layers) {
  size_t count = 0;
  for (const auto& device : std::filesystem::directory_iterator("/sys/block"))
    count += read_file(device.path() / "loop/backing_file").find(layers.store.packs_dir()) !=
             std::string::npos;
  return count;
}

bool can_mount(const StoredLayers& layers) {
  return is_root() &&
         !skipped_unless(layers.store.can_mount_packs(), "needs loop devices and SquashFS");
}

// Runs `work` with the root of a task, on a thread whose working directory may change.
void with_root(const StoredLayers& layers, const std::vector<std::string>& diff_ids,
               const std::function<void(const std::string& root)>& work) {
  static uint64_t task_count = 0;
  const TaskId task{{1, ++task_count}};
  std::thread([&] {
    Overlay overlay =
        Overlay::open(layers.directory.path() + "/mounts", layers.store.layers_dir()).value();
    const auto root = overlay.mount(task, "image", layers.store.mount_layers(diff_ids).value());
    CHECK_MESSAGE(root.ok(), root.error().message);
    if (root.ok()) work(*root);
    CHECK(overlay.unmount(task).ok());
  }).join();
}

}  // namespace

TEST_CASE("a board that cannot afford all mounts unpacks the smallest layers") {
  StoredLayers layers;
  if (!can_mount(layers)) return;
  std::vector<std::string> diff_ids;
  for (const size_t files : {2u, 4u, 1u, 3u})
    diff_ids.push_back(layers.add(files_of(seeds_from(100 * files, files)).finish(), kMounted));
  CHECK(layers.store.mount_layers(diff_ids, 4)->mounts.size() == 4);
  const LowerLayers lower = layers.store.mount_layers(diff_ids, 2).value();
  CHECK(lower.mounts.size() == 2);
  CHECK(lower.trees[0] == LayerStore::layer_name(diff_ids[0]));
  CHECK(lower.trees[2] == LayerStore::layer_name(diff_ids[2]));
}

TEST_CASE("the files of a pack without attributes have an empty list of them") {
  StoredLayers layers;
  if (!can_mount(layers)) return;
  with_root(layers, {layers.add(files_of({1}).finish(), kMounted)}, [](const std::string& root) {
    const std::vector<std::string> names = os::list_names(root).value();
    for (const std::string& name : names)
      CHECK(llistxattr((root + "/" + name).c_str(), nullptr, 0) >= 0);
  });
}

TEST_CASE("a layer redirects into an older pack only if that is worth a mount") {
  if (!is_root()) return;
  const struct {
    const char* name;
    size_t old_count, new_count;  // of files
    size_t written_count, pack_count;
  } cases[] = {{"one file is new", 9, 1, 1, 2},
               {"less than a megabyte is old", 3, 0, 3, 1},
               {"more is new than old", 4, 6, 10, 1}};
  for (const auto& one : cases) {
    CAPTURE(one.name);
    StoredLayers layers;
    layers.add(files_of(seeds_from(0, 10)).finish(), kMounted);
    std::vector<uint64_t> seeds = seeds_from(100, one.new_count);
    for (const uint64_t seed : seeds_from(0, one.old_count)) seeds.push_back(seed);
    const std::string tar = files_of(seeds).finish();
    const std::string diff_id = layers.add(tar, kMounted);
    CHECK(parts_on_disk(layers.pack_path(diff_id)) == one.written_count);
    CHECK(layers.store.layer_summary(diff_id)->packs.size() == one.pack_count);
    CHECK((layers.archive(diff_id) == tar));
  }
}

TEST_CASE("a file that begins like an older one, or whose older copy is damaged, is stored again") {
  if (!is_root()) return;
  StoredLayers layers;
  const std::string content = incompressible(1, 2 << 20);
  const std::string base = layers.add(TarBuilder().file("a", content + "a").finish(), kMounted);
  std::string tar = TarBuilder().file("b", content + "a").finish();
  SUBCASE("the last byte differs") { tar = TarBuilder().file("a", content + "b").finish(); }
  SUBCASE("a block is damaged") { damage(layers.pack_path(base), 1 << 20); }
  SUBCASE("the superblock is damaged") { damage(layers.pack_path(base), 33); }
  const std::string diff_id = layers.add(tar, kMounted);
  CHECK(layers.store.layer_summary(diff_id)->packs.size() == 1);
  REQUIRE(layers.store.keep_only({diff_id}, {}).ok());
  CHECK((layers.archive(diff_id) == tar));
}

TEST_CASE("over many releases, a layer needs few packs, and they take little more than its size") {
  if (!is_root()) return;
  StoredLayers layers;
  std::vector<uint64_t> seeds = seeds_from(0, 24);
  layers.add(files_of(seeds).finish(), kMounted);
  size_t written_count = 0;
  for (uint64_t release = 0; release < 30; ++release) {
    CAPTURE(release);
    seeds[release * 7 % seeds.size()] = 100 + release;
    const std::string tar = files_of(seeds).finish();
    const std::string diff_id = layers.add(tar, kMounted);
    written_count += parts_on_disk(layers.pack_path(diff_id));
    REQUIRE(layers.store.keep_only({diff_id}, {}).ok());
    CHECK(count_files(layers.store.packs_dir()) <= 4);
    CHECK(parts_on_disk(layers.store.packs_dir()) <= seeds.size() + 1);
    CHECK((layers.archive(diff_id) == tar));
  }
  CHECK(written_count < 30 * 6);
  REQUIRE(layers.store.keep_only({}, {}).ok());
  for (const char* name : {"/packs", "/recipes", "/layers", "/temporary"})
    CHECK(count_files(layers.directory.path() + name) == 0);
}

TEST_CASE("what a new layer has shared stays when the older layer is removed, and no more") {
  if (!is_root()) return;
  StoredLayers layers;
  const std::string base =
      layers.pack_path(layers.add(files_of(seeds_from(0, 10)).finish(), kMounted));
  const std::string tar = files_of(seeds_from(2, 5)).finish();
  const PackedLayer layer = layers.pack(tar, kMounted).value();
  REQUIRE(layers.store.keep_only({}, {}).ok());
  CHECK(parts_on_disk(base) == 5);
  REQUIRE(layers.store.add_layer(layer).ok());
  CHECK((layers.archive(layer.diff_id) == tar));
  CHECK(layers.store.verify_layer(layer.diff_id, {}).ok());
}

TEST_CASE("a layer that is refused leaves nothing, and cannot reach the objects of others") {
  if (!is_root()) return;
  StoredLayers layers;
  const TarBuilder begun = TarBuilder().file("first", "1");
  for (const TarBuilder& tar :
       {TarBuilder(begun).file(".es-objects/x", "2"), TarBuilder(begun).file(".wh..es-objects", ""),
        TarBuilder(begun).symlink("way", "/").file("way/.es-objects/x", "2"),
        TarBuilder(begun).hard_link(".es-objects", "first")}) {
    CHECK(layers.pack(tar.finish()).error().message.find("is reserved") != std::string::npos);
    CHECK(count_files(layers.store.packs_dir()) == 0);
    CHECK(count_files(layers.directory.path() + "/temporary") == 0);
  }
}

TEST_CASE("a layer may shrink by any ratio, as one with the empty log of MariaDB does") {
  if (!is_root()) return;
  StoredLayers layers;
  constexpr size_t kMebibytes = 100;
  const std::string zeros = gzip(std::string(1 << 20, '\0'));
  std::string blob = gzip(
      TarBuilder().file("log", std::string(kMebibytes << 20, '\0')).unfinished().substr(0, 512));
  for (size_t i = 0; i <= kMebibytes; ++i) blob += zeros;
  const std::string diff_id = layers.add(blob);
  CHECK(layers.store.layer_summary(diff_id)->content_bytes == kMebibytes << 20);
  CHECK(parts_on_disk(layers.pack_path(diff_id)) == 0);
  CHECK(layers.pack(blob, {.max_bytes = 99 << 20}).error().code == Errc::kLimit);
}

TEST_CASE("damage anywhere in a layer is found, and a new copy replaces it") {
  if (!is_root()) return;
  StoredLayers layers;
  const std::string base = layers.add(files_of(seeds_from(0, 5)).finish(), kMounted);
  const std::string tar = files_of(seeds_from(0, 6)).finish();
  const std::string diff_id = layers.add(tar, kMounted);
  REQUIRE(layers.store.verify_layer(diff_id, {}).ok());
  SUBCASE("a block") { damage(layers.pack_path(diff_id), 200'000); }
  SUBCASE("a block of the older pack") { damage(layers.pack_path(base), 200'000); }
  SUBCASE("the superblock") { damage(layers.pack_path(diff_id), 4); }
  SUBCASE("the tables") { damage(layers.pack_path(diff_id), -1); }
  SUBCASE("the steps") { damage(layers.recipe_path(diff_id), 20); }
  SUBCASE("the summary") { damage(layers.recipe_path(diff_id), -12); }
  SUBCASE("the pack is gone") { std::filesystem::remove(layers.pack_path(diff_id)); }
  CHECK(layers.store.verify_layer(diff_id, {}).error().code == Errc::kCorrupt);
  CHECK(layers.store.has_layer(diff_id));
  CHECK_FALSE(layers.store.has_intact_layer(diff_id));
  layers.add(tar, kMounted);
  CHECK(layers.store.has_intact_layer(diff_id));
  REQUIRE(layers.store.keep_only({diff_id}, {}).ok());
  CHECK(layers.store.verify_layer(diff_id, {}).ok());
  CHECK((layers.archive(diff_id) == tar));
  CHECK(count_files(layers.directory.path() + "/recipes") == 1);
}

TEST_CASE("a task sees the content and metadata of each stub, also beside a plain layer") {
  StoredLayers layers;
  if (!can_mount(layers)) return;
  const std::string large = incompressible(1, 2 << 20);
  const std::string small(40, 's');
  // The older layer has replaced one of the files, and is removed.
  layers.add(TarBuilder()
                 .file("x", large)
                 .file("x", "")
                 .file("y", small)
                 .file("unused", incompressible(2, 1 << 20))
                 .finish(),
             kMounted);
  const std::string stubs = layers.add(TarBuilder()
                                           .add({.name = "dir/a", .mode = 04750, .uid = 7}, large)
                                           .file("c", small)
                                           .hard_link("link", "c")
                                           .file("opaque/hidden", "h")
                                           .finish(),
                                       kMounted);
  const std::string plain = layers.add(TarBuilder().file("plain", "plain").finish());
  const std::string top = layers.add(
      TarBuilder().file("opaque/.wh..wh..opq", "").file("opaque/b", large, 0600).finish(),
      kMounted);
  REQUIRE(layers.store.keep_only({stubs, plain, top}, {}).ok());
  CHECK(parts_on_disk(layers.pack_path(stubs)) == 0);
  with_root(layers, {stubs, plain, top}, [&](const std::string& root) {
    struct stat info{};
    CHECK(stat((root + "/dir/a").c_str(), &info) == 0);
    CHECK((info.st_mode & 07777) == 04750);
    CHECK(info.st_uid == 7);
    CHECK(info.st_mtime == 1'700'000'000);
    CHECK(info.st_blocks > 0);  // or `tar --sparse` would take it for a hole
    CHECK(info.st_ino <= UINT32_MAX);
    CHECK(std::filesystem::equivalent(root + "/c", root + "/link"));
    CHECK(read_file(root + "/c") == small);
    CHECK(read_file(root + "/plain") == "plain");
    CHECK_FALSE(std::filesystem::exists(root + "/.es-objects"));
    CHECK_FALSE(std::filesystem::exists(root + "/opaque/hidden"));
    CHECK(chmod((root + "/dir/a").c_str(), 0644) == 0);
    std::filesystem::rename(root + "/dir", root + "/moved");
    std::ofstream(root + "/moved/a", std::ios::app) << ", changed";
    CHECK((read_file(root + "/moved/a") == large + ", changed"));
    CHECK((read_file(root + "/opaque/b") == large));
  });
}

TEST_CASE("tasks share the loop device of a pack, and keep its files even if no image lists it") {
  StoredLayers layers;
  if (!can_mount(layers)) return;
  layers.add(files_of(seeds_from(0, 5)).finish(), kMounted);
  const std::string diff_id = layers.add(files_of(seeds_from(0, 6)).finish(), kMounted);
  CHECK(count_loop_devices(layers) == 0);
  with_root(layers, {diff_id}, [&](const std::string& root) {
    with_root(layers, {diff_id},
              [&](const std::string&) { CHECK(count_loop_devices(layers) == 2); });
    CHECK(read_file("/proc/self/mounts").find(layers.directory.path() + "/mnt/") ==
          std::string::npos);
    CHECK(layers.store.keep_only({}, {}).ok());
    CHECK((read_file(root + "/f0") == incompressible(0, kPartBytes)));
  });
}

TEST_CASE("a layer gets a plain directory if its pack would not do") {
  StoredLayers layers;
  if (!can_mount(layers)) return;
  const auto has_directory = [&](const std::string& diff_id) {
    return std::filesystem::exists(layers.store.layers_dir() + "/" +
                                   LayerStore::layer_name(diff_id));
  };
  const TarBuilder large = TarBuilder().file("large", std::string(5 << 20, 'x'));
  CHECK(has_directory(layers.add(TarBuilder().file("small", "1").finish())));
  // The owner and the user 7 may read and write; the format is that of system.posix_acl_access.
  const std::string acl(
      "\2\0\0\0"
      "\1\0\6\0\xff\xff\xff\xff"
      "\2\0\6\0\7\0\0\0"
      "\4\0\0\0\xff\xff\xff\xff"
      "\x10\0\6\0\xff\xff\xff\xff"
      "\x20\0\0\0\xff\xff\xff\xff",
      44);
  CHECK(has_directory(layers.add(TarBuilder(large)
                                     .pax({{"SCHILY.xattr.system.posix_acl_access", acl}})
                                     .file("acl", "1", 0660)
                                     .finish())));
  const std::string diff_id = layers.add(large.finish());
  CHECK_FALSE(has_directory(diff_id));
  damage(layers.pack_path(diff_id), 0);  // the kernel no longer mounts it
  with_root(layers, {diff_id},
            [](const std::string& root) { CHECK(read_file(root + "/large").size() == 5 << 20); });
  CHECK(has_directory(diff_id));
}

}  // namespace es::layers
