// Names and layers in the library, and disks that are damaged or full.

#include <sys/mount.h>

#include "tests/unit/images/test_library.h"

namespace es::images {

namespace {

// Replaces the directory with a small file system. A load needs 64 MB of free space.
struct SmallDisk {
  std::string path;

  explicit SmallDisk(std::string directory) : path(std::move(directory)) {
    REQUIRE(::mount("tmpfs", path.c_str(), "tmpfs", 0, "size=80m") == 0);
  }
  ~SmallDisk() { umount2(path.c_str(), MNT_DETACH); }
  void remount(unsigned long flags) const {
    REQUIRE(::mount("tmpfs", path.c_str(), "tmpfs", MS_REMOUNT | flags, "size=80m") == 0);
  }
  void fill() const {
    std::ofstream file(path + "/full", std::ios::binary);
    const std::string block(4096, 'x');
    while (file.write(block.data(), 4096).flush()) {
    }
  }
};

}  // namespace

TEST_CASE("names move, images without names stay, and unused layers are removed") {
  if (!is_root()) return;
  Library store;
  const std::string shared = TarBuilder().file("shared", "s").finish();
  TestImage first;
  first.layers = {shared, TarBuilder().file("first", "1").finish()};
  TestImage second;
  second.layers = {shared, TarBuilder().file("second", "2").finish()};
  REQUIRE(store.load(docker_archive(first)).ok());
  REQUIRE(store.load(docker_archive(first)).ok());  // a second time changes nothing
  CHECK(store.library.images().size() == 1);
  REQUIRE(store.load(docker_archive(second)).ok());
  REQUIRE(store.library.images().size() == 2);
  CHECK(store.library.images()[0].tags.empty());
  CHECK(store.library.images()[1].tags == std::vector<std::string>{"busybox:latest"});
  const std::string layers = store.library.layers().layers_dir();
  CHECK(entries_in(layers) == 3);

  CHECK(store.library.remove(layers::digest_of(first.config())).ok());
  CHECK(entries_in(layers) == 2);
  CHECK(store.library.untag("busybox:latest").ok());
  CHECK(store.library.images()[0].tags.empty());
  CHECK(store.library.remove(layers::digest_of(second.config())).ok());
  CHECK(entries_in(layers) == 0);
  CHECK(entries_in(store.images_dir() + "/blobs/sha256") == 0);
  store.reopen();
  CHECK(store.library.images().empty());
}

TEST_CASE("a layer is stored once, and gives back its archive") {
  if (!is_root()) return;
  Library store;
  TestImage image;
  image.layers = {TarBuilder()
                      .directory("etc")
                      .file("etc/.wh.gone", "")
                      .file("large", std::string(300'001, 'x'))
                      .pax({{"path", std::string(200, 'n')}})
                      .file("short", "text", 0)
                      .hard_link("same", "large")
                      .symlink("link", "/etc")
                      .finish() +
                  std::string(9'000, 0)};
  const std::string& tar = image.layers[0];
  REQUIRE(store.load(oci_archive({image}, gzip)).ok());
  store.reopen();
  CHECK_FALSE(store.library.layers().blob(layers::digest_of(gzip(tar)), 1 << 20).ok());
  const auto archive = store.library.layers().layer_archive(layers::digest_of(tar)).value();
  CHECK((layers::read_all(*archive, 1 << 20).value() == tar));
  CHECK(store.library.remove(layers::digest_of(image.config())).ok());
  CHECK_FALSE(store.library.layers().layer_archive(layers::digest_of(tar)).ok());
  CHECK(entries_in(store.images_dir() + "/blobs/sha256") == 0);
}

TEST_CASE("damaged files are reported, and the rest still works") {
  if (!is_root()) return;
  Library store;
  TestImage other;
  other.name = "other:1";
  other.more_config = "\"Cmd\":[\"other\"]";
  REQUIRE(store.load(docker_archive(TestImage())).ok());
  REQUIRE(store.load(docker_archive(other)).ok());
  std::ofstream(store.images_dir() + "/blobs/sha256/" + hex(layers::digest_of(other.config())),
                std::ios::app)
      << "bad";
  store.reopen();
  REQUIRE(store.library.images().size() == 1);
  CHECK(store.library.images()[0].tags[0] == "busybox:latest");
  REQUIRE(store.library.warnings().size() == 1);
  CHECK(contains(store.library.warnings()[0], "damaged"));

  std::ofstream(store.images_dir() + "/index", std::ios::app) << "bad";
  store.reopen();
  CHECK(store.library.images().empty());
  CHECK(contains(store.library.warnings()[0], "index"));
  CHECK(std::filesystem::exists(store.images_dir() + "/index.damaged"));
  CHECK(store.load(docker_archive(TestImage())).ok());
}

TEST_CASE("an image that the disk cannot read is back when the disk works") {
  if (!is_root()) return;
  Library store;
  const TestImage image;
  REQUIRE(store.load(docker_archive(image)).ok());
  const std::string config =
      store.images_dir() + "/blobs/sha256/" + hex(layers::digest_of(image.config()));
  std::filesystem::rename(config, store.dir.path() + "/config");
  std::filesystem::create_symlink(config, config);  // a file that cannot be opened
  store.reopen();
  CHECK(store.library.images().empty());
  REQUIRE(store.library.warnings().size() == 1);
  CHECK(contains(store.library.warnings()[0], "cannot open"));
  TestImage other;
  other.name = "other:1";
  other.layers = {TarBuilder().file("other", "1").finish()};
  REQUIRE(store.load(docker_archive(other)).ok());
  REQUIRE(store.library.remove(layers::digest_of(other.config())).ok());

  std::filesystem::rename(store.dir.path() + "/config", config);
  store.reopen();
  REQUIRE(store.library.images().size() == 1);
  CHECK(store.library.images()[0].tags == std::vector<std::string>{"busybox:latest"});
  CHECK(entries_in(store.library.layers().layers_dir()) == 1);
}

TEST_CASE("on a full disk images can be removed, on one that takes no writes they stay") {
  if (!is_root()) return;
  Library store;
  const SmallDisk disk(store.dir.path());
  store.reopen();
  TestImage image;
  image.layers = {TarBuilder().file("large", std::string(5'000'000, 'x')).finish()};
  REQUIRE(store.load(docker_archive(image)).ok());
  const std::string id = layers::digest_of(image.config());

  disk.remount(MS_RDONLY);
  CHECK_FALSE(store.library.remove(id).ok());
  CHECK(store.library.images().size() == 1);
  disk.remount(0);

  disk.fill();
  const Status removed = store.library.remove(id);
  CHECK_MESSAGE(removed.ok(), removed.error().message);
  CHECK(store.library.images().empty());
  CHECK(entries_in(store.library.layers().layers_dir()) == 0);
  store.reopen();
  CHECK(store.library.images().empty());
  CHECK(store.library.warnings().empty());
}

TEST_CASE("a load that fails at the end leaves no layers") {
  if (!is_root()) return;
  Library store;
  const TestImage image;
  const std::string config =
      store.images_dir() + "/blobs/sha256/" + hex(layers::digest_of(image.config()));
  std::filesystem::create_directories(config + ".new/in the way");
  CHECK(contains(store.load(docker_archive(image)).error().message, "cannot replace"));
  CHECK(entries_in(store.library.layers().layers_dir()) == 0);
  CHECK(store.load(docker_archive(image)).ok());
}

}  // namespace es::images
