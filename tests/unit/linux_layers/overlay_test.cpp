// Root file systems: real overlayfs mounts over unpacked layers.

#include <doctest.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <cstdlib>
#include <functional>
#include <thread>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/layers/overlay.h"
#include "platform/linux/layers/rooted_dir.h"
#include "tests/unit/linux_layers/stored_layers.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {

namespace {

constexpr TaskId kTask{{1, 2}};

// mount() changes the working directory of its thread.
void on_own_thread(const std::function<void()>& work) { std::thread(work).join(); }

struct Layers {
  TempDir dir;
  std::vector<std::string> names;

  std::string path() const { return dir.path() + "/layers"; }
  void add(const TarBuilder& tar) {
    names.push_back("layer" + std::to_string(names.size()));
    const std::string directory = dir.make("layers/" + names.back());
    const auto stats = unpack(tar.finish(), directory);
    REQUIRE_MESSAGE(stats.ok(), stats.error().message);
  }
};

}  // namespace

TEST_CASE("layers are stacked in the image's order") {
  if (!is_root()) return;
  Layers layers;
  layers.add(TarBuilder()
                 .file("a/deleted", "1")
                 .file("a/stays", "1")
                 .file("b/old", "1")
                 .file("changed", "1")
                 .file("f", "1"));
  layers.add(TarBuilder()
                 .file("a/.wh.deleted", "")
                 .file("b/.wh..wh..opq", "")
                 .file("b/new", "2")
                 .file("changed", "2"));
  layers.add(TarBuilder().file(".wh.f", "").directory("f").file("f/inside", "3"));
  on_own_thread([&] {
    auto overlay = Overlay::open(layers.dir.path() + "/mounts", layers.path());
    REQUIRE(overlay.ok());
    const auto root = overlay->mount(kTask, "sha256:image", {layers.names});
    REQUIRE_MESSAGE(root.ok(), root.error().message);
    const auto has_path = [&](const std::string& path) {
      return std::filesystem::exists(*root + path);
    };
    CHECK_FALSE(has_path("/a/deleted"));
    CHECK(has_path("/a/stays"));
    CHECK_FALSE(has_path("/b/old"));
    CHECK(has_path("/b/new"));
    CHECK(read_file(*root + "/changed") == "2");
    CHECK(has_path("/f/inside"));
    CHECK(has_path("/.dockerenv"));
    CHECK_FALSE(has_path("/../upper/.dockerenv"));
    std::ofstream(*root + "/written") << "by the task";
    CHECK(overlay->mount(kTask, "sha256:image", {layers.names}).value_or("") == *root);
    CHECK(read_file(*root + "/written") == "by the task");
    CHECK(overlay->tasks() == std::map<TaskId, std::string>{{kTask, "sha256:image"}});

    CHECK(overlay->unmount(kTask).ok());
    CHECK(overlay->unmount(kTask).ok());
    CHECK(overlay->tasks().empty());
    CHECK_FALSE(has_path(""));
    CHECK(std::filesystem::exists(layers.path() + "/layer0/a/deleted"));
    CHECK_FALSE(std::filesystem::exists(layers.path() + "/layer2/written"));
  });
}

TEST_CASE("/dev is a directory, whatever the image has there; crun 1.21 relies on that") {
  if (!is_root()) return;
  Layers layers;
  layers.add(TarBuilder().file("dev", "a regular file"));
  on_own_thread([&] {
    auto overlay = Overlay::open(layers.dir.path() + "/mounts", layers.path());
    REQUIRE(overlay.ok());
    const auto root = overlay->mount(kTask, "sha256:image", {layers.names});
    REQUIRE_MESSAGE(root.ok(), root.error().message);
    CHECK(std::filesystem::is_directory(std::filesystem::symlink_status(*root + "/dev")));
    CHECK(overlay->unmount(kTask).ok());
  });
}

TEST_CASE("images without layers, with one layer twice, and with 128") {
  if (!is_root()) return;
  Layers layers;
  for (int i = 0; i < 128; ++i)
    layers.add(TarBuilder().file("f", std::to_string(i)).file("f" + std::to_string(i), "x"));
  // Rename the layers to names as long as the store's.
  std::vector<std::string> names;
  for (const std::string& name : layers.names) {
    names.push_back(LayerStore::layer_name(digest_of(name)));
    std::filesystem::rename(layers.path() + "/" + name, layers.path() + "/" + names.back());
  }
  on_own_thread([&] {
    auto overlay = Overlay::open(layers.dir.path() + "/mounts", layers.path());
    REQUIRE(overlay.ok());
    for (const auto& [many, expected] :
         {std::pair{names, "127"}, {{}, ""}, {{names[0], names[1], names[0]}, "0"}}) {
      const auto root = overlay->mount(kTask, "sha256:image", {many});
      REQUIRE_MESSAGE(root.ok(), root.error().message);
      CHECK(read_file(*root + "/f") == expected);
      CHECK(overlay->unmount(kTask).ok());
    }
  });
}

TEST_CASE("a root is reused only if it has nothing new except mount points") {
  if (!is_root()) return;
  constexpr TaskId kNext{{1, 3}};
  Layers layers;
  layers.add(TarBuilder().file("f", "x").file("run/f", "x").symlink("link", "/run"));
  const std::pair<const char*, bool> cases[] = {
      {"true", true},  {"touch new", false},       {"mkdir run/new", false},
      {"rm f", false}, {"truncate -s 0 f", false}, {"touch run/secrets/other", false}};
  on_own_thread([&] {
    auto overlay = Overlay::open(layers.dir.path() + "/mounts", layers.path());
    REQUIRE(overlay.ok());
    for (const auto& [command, is_reused] : cases) {
      const std::string root = overlay->mount(kTask, "sha256:image", {layers.names}).value();
      const std::string script =
          "cd " + root + " && mkdir data run/secrets && touch run/secrets/key && " + command;
      CAPTURE(script);
      REQUIRE(std::system(script.c_str()) == 0);
      CHECK(overlay->reuse(kTask, kNext, {"/dev", "/data", "/link/secrets/key"}) == is_reused);
      const std::string next = overlay->mount(kNext, "sha256:image", {layers.names}).value();
      CHECK(std::filesystem::exists(next + "/data") == is_reused);
      CHECK(read_file(next + "/f") == "x");
      for (const TaskId task : {kTask, kNext}) CHECK(overlay->unmount(task).ok());
    }
  });
}

TEST_CASE("a mount that fails says why") {
  if (!is_root()) return;
  Layers layers;
  layers.add(TarBuilder().file("f", "x"));
  on_own_thread([&] {
    auto overlay = Overlay::open(layers.dir.path() + "/mounts", layers.path());
    REQUIRE(overlay.ok());
    const auto root = overlay->mount(kTask, "sha256:image", {{"not-there"}});
    REQUIRE_FALSE(root.ok());
    CHECK(root.error().message.find("No such file") != std::string::npos);
    CHECK(overlay->unmount(kTask).ok());
    std::vector<std::string> too_many(3000, "");
    for (size_t i = 0; i < too_many.size(); ++i) too_many[i] = std::to_string(i);
    CHECK(overlay->mount(kTask, "sha256:image", {too_many}).error().code == Errc::kLimit);
    CHECK(overlay->unmount(kTask).ok());
  });
}

}  // namespace es::layers
