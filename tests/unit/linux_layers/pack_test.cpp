// Layers whose files are stubs for shared objects.

#include "platform/linux/layers/object_store.h"

#include <doctest.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <filesystem>
#include <thread>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/layers/overlay.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {

namespace {

struct SharingStore {
  TempDir dir;
  LayerStore store = LayerStore::open(dir.path()).value();
  bool has_metacopy = true;

  Result<std::string> add(const TarBuilder& tar) {
    ES_TRY(TemporaryDirectory temporary, store.make_temporary());
    ES_TRY(const std::string directory, temporary.add_directory());
    TextSource source(tar.finish());
    LayerLimits limits;
    if (has_metacopy) limits.objects = store.objects_for_new_layers();
    ES_TRY(const UnpackedLayer layer, unpack_blob(source, directory, limits));
    ES_CHECK(store.add_layer(layer));
    return layer.diff_id;
  }
  std::ptrdiff_t objects() const {
    return std::distance(std::filesystem::directory_iterator(dir.path() + "/objects/.es-objects"),
                         {});
  }
  std::string archive(const std::string& diff_id) const {
    return read_all(*store.layer_archive(diff_id).value(), SIZE_MAX).value();
  }
};

// Files of one size that differ only in their last byte.
std::string large_file(char last) { return std::string(700'000, 'x') + last; }

}  // namespace

TEST_CASE("equal content is stored once, and goes with the last layer that has it") {
  if (!is_root()) return;
  SharingStore one;
  const TarBuilder old_tar =
      TarBuilder().file("small", "1").file("large", large_file('a')).file("gone", "2");
  const TarBuilder new_tar = TarBuilder()
                                 .file("a/small", "1", 0700)
                                 .file("a/large", large_file('a'))
                                 .file("a/other", large_file('b'))
                                 .file("again", "1");
  const std::string old_layer = one.add(old_tar).value();
  const std::string new_layer = one.add(new_tar).value();
  CHECK(one.objects() == 4);
  CHECK(one.archive(old_layer) == old_tar.finish());
  REQUIRE(one.store.keep_only({new_layer}, {}).ok());
  CHECK(one.objects() == 3);
  CHECK(one.archive(new_layer) == new_tar.finish());
  REQUIRE(one.store.keep_only({}, {}).ok());
  CHECK(one.objects() == 0);
}

TEST_CASE("a file for which no name is free, or whose object is damaged, is still right") {
  if (!is_root()) return;
  SharingStore one;
  TarBuilder many;
  for (char last = 'a'; last <= 'z'; ++last) many.file({last}, large_file(last));
  CHECK(one.archive(one.add(many).value()) == many.finish());
  CHECK(one.objects() == 16);
  for (const auto& object :
       std::filesystem::directory_iterator(one.dir.path() + "/objects/.es-objects"))
    std::fstream(object.path()) << "rot";
  const TarBuilder later = TarBuilder().file("a", large_file('a'));
  CHECK(one.archive(one.add(later).value()) == later.finish());
}

TEST_CASE("a layer that is refused leaves no objects, and cannot reach those of others") {
  if (!is_root()) return;
  SharingStore one;
  const TarBuilder begun = TarBuilder().file("first", "1");
  for (const TarBuilder& tar :
       {TarBuilder(begun).file(".es-objects/x", "2"), TarBuilder(begun).file(".wh..es-objects", ""),
        TarBuilder(begun).symlink("way", ".es-objects").file("way/x", "2"),
        TarBuilder(begun).hard_link("link", ".es-objects/x")}) {
    CHECK(one.add(tar).error().message.find("is reserved") != std::string::npos);
    CHECK(one.objects() == 0);
  }
}

TEST_CASE("a layer that was copied without its attributes counts as missing") {
  if (!is_root()) return;
  SharingStore one;
  const std::string layer = one.add(TarBuilder().file("a", "1")).value();
  const std::string links =
      one.store.layers_dir() + "/" + LayerStore::layer_name(layer) + "/.es-objects";
  REQUIRE(removexattr(links.c_str(), "trusted.edgeswarm.objects") == 0);
  CHECK_FALSE(one.store.has_layer(layer));
}

TEST_CASE("a task sees the content and metadata of each stub, also beside a plain layer") {
  if (!is_root()) return;
  SharingStore one;
  std::vector<std::string> names;
  const auto add = [&](const TarBuilder& tar) {
    names.push_back(LayerStore::layer_name(one.add(tar).value()));
  };
  add(TarBuilder()
          .add({.name = "dir/a", .mode = 04750, .uid = 7}, "same")
          .file("c", "c")
          .hard_link("link", "c"));
  one.has_metacopy = false;
  add(TarBuilder().file("plain", "plain"));
  one.has_metacopy = true;
  add(TarBuilder().file("opaque/.wh..wh..opq", "").file("opaque/b", "same", 0600));
  std::thread([&] {  // mount() changes the working directory of its thread
    const TaskId task{{1, 2}};
    Overlay overlay = Overlay::open(one.dir.path() + "/mounts", one.store.layers_dir()).value();
    const std::string root = overlay.mount(task, "image", names).value();
    struct stat info{};
    REQUIRE(stat((root + "/dir/a").c_str(), &info) == 0);
    CHECK((info.st_mode & 07777) == 04750);
    CHECK(info.st_uid == 7);
    CHECK(info.st_mtime == 1'700'000'000);
    CHECK(info.st_blocks > 0);  // or `tar --sparse` would take it for a hole
    CHECK(std::filesystem::equivalent(root + "/c", root + "/link"));
    CHECK(read_file(root + "/plain") == "plain");
    CHECK_FALSE(std::filesystem::exists(root + "/.es-objects"));
    REQUIRE(chmod((root + "/dir/a").c_str(), 0644) == 0);
    std::filesystem::rename(root + "/dir", root + "/moved");
    std::ofstream(root + "/moved/a", std::ios::app) << ", changed";
    CHECK(read_file(root + "/moved/a") == "same, changed");
    CHECK(read_file(root + "/opaque/b") == "same");
    CHECK(overlay.unmount(task).ok());
  })
      .join();
}

}  // namespace es::layers
