// Loading archives: all formats, and the damage that occurs.

#include <doctest.h>
#include <sys/mount.h>

#include "services/images/image_digests.h"
#include "services/images/image_library.h"
#include "services/images/image_source.h"
#include "tests/unit/images/archives.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::images {

using layers::count_files, layers::is_root, layers::read_file, layers::TempDir, layers::zstd;

namespace {

const Platform kNode{"amd64", "linux", ""};

struct Library {
  TempDir dir;
  layers::ArchiveLimits limits;
  Platform node;
  ImageLibrary library = open(dir.path());

  explicit Library(const layers::ArchiveLimits& within = {}, const Platform& on = kNode)
      : limits(within), node(on) {}
  static ImageLibrary open(const std::string& dir) {
    auto opened = ImageLibrary::open(dir + "/images");
    REQUIRE_MESSAGE(opened.ok(), opened.error().message);
    return std::move(opened).value();
  }
  void reopen() { library = open(dir.path()); }
  Result<std::vector<std::string>> load(const std::string& archive) {
    TextSource source(archive);
    ES_TRY(const UnpackedArchive unpacked, unpack_archive(source, library.layers(), node, limits));
    return library.add_images(unpacked.images);
  }
  std::string images_dir() const { return dir.path() + "/images"; }
};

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

size_t entries_in(const std::string& dir) {
  return static_cast<size_t>(std::distance(std::filesystem::directory_iterator(dir), {}));
}

std::string cannot_load(const std::string& archive) {
  Library store;
  const auto loaded = store.load(archive);
  CHECK_FALSE(loaded.ok());
  CHECK(store.library.images().empty());
  CHECK(entries_in(store.images_dir() + "/layers") == 0);
  CHECK(entries_in(store.images_dir() + "/temporary") == 0);
  CHECK(entries_in(store.images_dir() + "/blobs/sha256") == 0);
  return loaded.ok() ? "" : loaded.error().message;
}

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  const size_t at = text.find(from);
  REQUIRE(at != text.npos);
  return text.replace(at, from.size(), to);
}

// The image's archive with another manifest.
std::string docker_archive_with_manifest(const TestImage& image, const std::string& manifest) {
  TarBuilder tar;
  for (const std::string& layer : image.layers)
    tar.file(hex(layers::digest_of(layer)) + "/layer.tar", layer);
  tar.file(hex(layers::digest_of(image.config())) + ".json", image.config())
      .file("manifest.json", manifest);
  return tar.finish();
}

}  // namespace

TEST_CASE("docker save and OCI archives load, however they are packed") {
  if (!is_root()) return;
  const TestImage image;
  for (const Pack outside : {as_is, gzip, zstd}) {
    for (const Pack inside : {as_is, gzip, zstd}) {
      for (const std::string& archive :
           {docker_archive(image, inside), oci_archive({image}, inside)}) {
        Library store;
        const auto loaded = store.load(outside(archive));
        REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
        CHECK(*loaded == std::vector<std::string>{"busybox:latest"});
        store.reopen();
        REQUIRE(store.library.images().size() == 1);
        const ports::Image& found = store.library.images()[0];
        CHECK(found.id == layers::digest_of(image.config()));
        CHECK(found.tags == *loaded);
        CHECK(found.layers == std::vector<std::string>{layers::digest_of(image.layers[0])});
        CHECK(found.size_bytes == 9);
        CHECK(found.platform == kNode);
        CHECK(found.created_at.ns == 1'767'323'045'000'000'000);
        CHECK(found.config.env == std::vector<std::string>{"PATH=/bin"});
        CHECK(found.config.command == std::vector<std::string>{"sh"});
        CHECK(found.config.dir == "/root");
        CHECK(found.config.user == "1000:100");
        CHECK(found.config.stop_signal == "SIGINT");
        CHECK(found.config.exposed_ports == std::vector<std::string>{"80/tcp"});
        CHECK(found.config.volumes == std::vector<std::string>{"/data"});
        CHECK(found.config.labels == Labels{{"who", "me"}});
        const std::string layer = store.library.layers().layers_dir() + "/" +
                                  layers::LayerStore::layer_name(found.layers[0]);
        CHECK(read_file(layer + "/bin/sh") == "shell");
        CHECK(entries_in(store.images_dir() + "/blobs/sha256") == 1);  // only the configuration
      }
    }
  }
}

TEST_CASE("an empty layer may be an empty file") {
  if (!is_root()) return;
  TestImage image;
  image.layers.push_back("");
  for (const Pack pack : {as_is, gzip, zstd}) {
    Library store;
    const auto loaded = store.load(oci_archive({image}, pack));
    REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
    store.reopen();
    CHECK(store.library.images()[0].layers.size() == 2);
  }
  Library store;
  CHECK(store.load(docker_archive(image)).ok());
}

TEST_CASE("layers and archives of umoci, which end with the last byte of their last file") {
  if (!is_root()) return;
  const std::string layer =
      TarBuilder().file("a", std::string(700, 'x')).unfinished().substr(0, 512 + 700);
  TestImage image;
  image.layers = {layer};
  const std::string archive = docker_archive(image);
  Library store;
  const auto loaded = store.load(archive.substr(0, archive.rfind("{}") + 2));
  REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
  const auto& layers = store.library.layers();
  CHECK(read_file(layers.layers_dir() + "/" +
                  layers::LayerStore::layer_name(layers::digest_of(layer)) + "/a") ==
        std::string(700, 'x'));
  image.layers = {layer.substr(0, layer.size() - 1)};
  CHECK(contains(cannot_load(docker_archive(image)), "not a complete tar archive"));
}

TEST_CASE("an OCI layout whose image names are only tags") {
  if (!is_root()) return;
  const auto named = [](const std::string& name, const std::string& architecture) {
    TestImage image;
    image.name = name;
    image.architecture = architecture;
    image.layers = {TarBuilder().file("name", name).finish()};
    return image;
  };
  const TestImage nameless = named("No-Name", "amd64");
  Library store;
  const auto loaded =
      store.load(skopeo_archive({named("first", "amd64"), named("second", "amd64"), nameless}));
  REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
  CHECK(*loaded == std::vector<std::string>{"first:latest", "second:latest",
                                            layers::digest_of(nameless.config())});

  // Images with the same name are one image for several platforms. Their configurations contain the
  // platforms.
  const TestImage for_arm = named("docker.io/library/first:latest", "arm64");
  Library arm({}, {"arm64", "linux", "v8"});
  CHECK(arm.load(skopeo_archive({named("first", "amd64"), for_arm})).value_or({}) ==
        std::vector<std::string>{"first:latest"});
  REQUIRE(arm.library.images().size() == 2);
  CHECK(arm.library.images()[0].id == layers::digest_of(for_arm.config()));
}

TEST_CASE("configurations that Docker accepts") {
  if (!is_root()) return;
  struct Case {
    const char* config;
    std::vector<std::string> entrypoint;
    std::vector<std::string> command;
    std::string label;
  };
  const Case cases[] = {
      {R"("Entrypoint":"/hello","Cmd":"all of it")", {"/hello"}, {"all of it"}, ""},
      {R"("Entrypoint":[""],"Cmd":["sh"])", {}, {"sh"}, ""},
      {R"("Entrypoint":["","x"],"Cmd":[""])", {"", "x"}, {""}, ""},
      {"\"Labels\":{\"who\":\"Ren\xe9 \\\"\xc3\xa9\\\"\"}", {}, {}, "Ren\uFFFD \"é\""},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.config));
    TestImage image;
    image.more_config = one.config;
    Library store;
    const auto loaded = store.load(docker_archive(image));
    REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
    store.reopen();
    const ports::Image& found = store.library.images().at(0);
    CHECK(found.id == layers::digest_of(image.config()));
    CHECK(found.config.entrypoint == one.entrypoint);
    CHECK(found.config.command == one.command);
    CHECK(found.config.labels == (one.label.empty() ? Labels() : Labels{{"who", one.label}}));
  }
}

// The layers of containerd's differ, which builders use, contain such a file in full.
TEST_CASE("a hard link to a file of a lower layer is refused") {
  if (!is_root()) return;
  TestImage image;
  image.layers.push_back(TarBuilder().hard_link("bin/ash", "bin/sh").finish());
  CHECK(contains(cannot_load(docker_archive(image)), "\"bin/ash\""));
}

TEST_CASE("a layer that docker save wrote once and linked twice") {
  if (!is_root()) return;
  const TestImage image;
  const std::string layer = image.layers[0];
  TestImage twice;
  twice.layers = {layer, layer};
  const std::string manifest =
      R"([{"Config":"c.json","RepoTags":null,"Layers":["a/layer.tar","b/layer.tar"]}])";
  for (const char type : {'1', '2'}) {
    TarBuilder tar;
    tar.file("a/layer.tar", layer);
    tar.add({.name = "b/layer.tar",
             .type = type,
             .target = type == '1' ? "a/layer.tar" : "../a/layer.tar"});
    tar.file("c.json", twice.config()).file("manifest.json", manifest);
    Library store;
    const auto loaded = store.load(tar.finish());
    REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
    CHECK(*loaded ==
          // an image without a name is listed by its id
          std::vector<std::string>{layers::digest_of(twice.config())});
    CHECK(store.library.images()[0].layers.size() == 2);
  }
}

TEST_CASE("all platforms of an image are loaded, and the node's variant gets the name") {
  if (!is_root()) return;
  struct Case {
    Platform node;
    const char* expected;  // the content of the layer; empty: the archive is refused
  };
  const Case cases[] = {
      {{"amd64", "linux", ""}, "amd64"},       {{"arm64", "linux", ""}, "arm64"},
      {{"arm64", "linux", "v8"}, "arm64"},     {{"arm", "linux", "v7"}, "armv7"},
      {{"arm", "linux", "v6"}, "armv6"},       {{"arm", "linux", "v5"}, "arm64"},
      {{"riscv64", "linux", ""}, "arm64"},     {{"amd64", "windows", ""}, ""},
      {{"arm64", "linux", "", true}, "arm64"},
  };
  std::vector<TestImage> platforms;
  for (const auto& [architecture, variant] :
       {std::pair{"arm64", "v8"}, {"arm", "v6"}, {"amd64", ""}, {"arm", "v7"}}) {
    TestImage image;
    image.architecture = architecture;
    image.variant = variant;
    image.layers = {
        TarBuilder()
            .file("which", std::string(architecture) + (image.architecture == "arm" ? variant : ""))
            .finish()};
    platforms.push_back(image);
  }
  const std::string archive = oci_archive(platforms);
  for (const Case& one : cases) {
    CAPTURE(one.node.architecture + one.node.variant);
    Library store({}, one.node);
    const auto loaded = store.load(archive);
    REQUIRE(loaded.ok() == (std::string(one.expected) != ""));
    if (!loaded.ok()) {
      CHECK(contains(loaded.error().message,
                     "no image for " + one.node.os + "/" + one.node.architecture));
      CHECK(contains(loaded.error().message, "linux/arm/v6"));
      continue;
    }
    const auto& layers = store.library.layers();
    CHECK(entries_in(layers.layers_dir()) == platforms.size());
    CHECK(store.library.images()[0].tags == *loaded);
    CHECK(read_file(layers.layers_dir() + "/" +
                    layers::LayerStore::layer_name(store.library.images()[0].layers[0]) +
                    "/which") == one.expected);
    store.reopen();
    CHECK(store.library.images()[0].platforms == std::vector<Platform>{{"arm64", "linux", "v8"},
                                                                       {"arm", "linux", "v6"},
                                                                       {"amd64", "linux", ""},
                                                                       {"arm", "linux", "v7"}});
  }
  // An archive for a single platform is always loaded. The scheduler refuses to place it.
  TestImage foreign;
  foreign.architecture = "s390x";
  Library store;
  CHECK(store.load(oci_archive({foreign})).ok());
  CHECK(store.library.images()[0].platform.architecture == "s390x");
  CHECK(store.library.images()[0].platforms.empty());
}

TEST_CASE("an image that docker save wrote for several platforms, or with one of them") {
  if (!is_root()) return;
  std::vector<TestImage> images(2);
  images[1].architecture = "arm64";
  images[1].layers = {TarBuilder().file("bin/sh", "arm").finish()};
  for (const size_t present : {2, 1}) {
    Library store({}, {"arm64", "linux", "v8"});
    const auto loaded = store.load(containerd_archive(images, present));
    REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
    CHECK(*loaded == std::vector<std::string>{"busybox:latest"});
    CHECK(store.library.images().at(0).id == layers::digest_of(images[present - 1].config()));
    CHECK(store.library.images().at(0).platforms ==
          std::vector<Platform>{kNode, {"arm64", "linux", ""}});
  }
  CHECK(contains(cannot_load(containerd_archive(images, 0)), "none of the manifests"));
}

TEST_CASE("another node follows the digest of a name to its own platform") {
  if (!is_root()) return;
  struct Peer final : ImageSource {
    const layers::LayerStore* store = nullptr;
    Result<std::string> manifest(const std::string& digest) override { return config(digest); }
    Result<std::string> config(const std::string& digest) override {
      return store->blob(digest, kMaxDocumentBytes);
    }
    std::unique_ptr<layers::ByteSource> layer(const LayerBlob&) override { return nullptr; }
  };
  std::vector<TestImage> images(2);
  images[1].architecture = "arm64";
  images[1].layers = {TarBuilder().file("bin/sh", "arm").finish()};
  const std::string ids[] = {layers::digest_of(images[0].config()),
                             layers::digest_of(images[1].config())};
  Library store;
  SUBCASE("an OCI layout") { REQUIRE(store.load(oci_archive(images)).ok()); }
  SUBCASE("a nested index") { REQUIRE(store.load(containerd_archive(images, 2)).ok()); }
  SUBCASE("an index without platforms") { REQUIRE(store.load(skopeo_archive(images)).ok()); }
  SUBCASE("two archives without manifests") {
    for (const TestImage& one : images) REQUIRE(store.load(docker_archive(one)).ok());
    REQUIRE(store.library.create_index("busybox:latest", {ids[1], ids[0]}, kNode).ok());
  }
  store.reopen();
  const std::string digest = digest_of_tag(store.library.images().at(0), "busybox:latest");
  Peer peer;
  peer.store = &store.library.layers();
  for (size_t i = 0; i < images.size(); ++i) {
    const auto remote = describe_image(peer, digest, {images[i].architecture, "linux", ""});
    REQUIRE_MESSAGE(remote.ok(), remote.error().message);
    CHECK(remote->planned.image.id == ids[i]);
  }
}

TEST_CASE("releases that share one platform keep their own indexes, and go with their variants") {
  if (!is_root()) return;
  Library store;
  for (const char* name : {"app:1", "app:2"}) {
    std::vector<TestImage> images(2);
    images[0].name = images[1].name = std::string("docker.io/library/") + name;
    images[1].architecture = "arm64";
    images[1].layers = {TarBuilder().file("name", name).finish()};
    REQUIRE(store.load(skopeo_archive(images)).ok());
  }
  REQUIRE(store.library.images().size() == 3);
  const ports::Image shared = store.library.images()[0];
  const std::string first = digest_of_tag(shared, "app:1");
  CHECK(first != digest_of_tag(shared, "app:2"));
  const ImageRetention retention{{}, {first}};
  CHECK_FALSE(is_collectable(shared, retention));
  CHECK(is_collectable(store.library.images()[1], retention));
  CHECK_FALSE(is_collectable(store.library.images()[2], retention));
  CHECK_FALSE(is_collectable(store.library.images()[1], {{{first, {}, {}}}, {first}}));
  REQUIRE(store.library.remove(shared.id).ok());
  CHECK(store.library.images().empty());
}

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

TEST_CASE("a layer is stored once, and gives back its archive from any offset") {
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
  for (const size_t offset : std::array<size_t, 5>{0, 1, 1'536, 70'000, tar.size()}) {
    const auto archive = store.library.layers().layer_archive(layers::digest_of(tar)).value();
    REQUIRE(archive->skip(offset).ok());
    CHECK((layers::read_all(*archive, 1 << 20).value() == tar.substr(offset)));
  }
  CHECK(store.library.remove(layers::digest_of(image.config())).ok());
  CHECK_FALSE(store.library.layers().layer_archive(layers::digest_of(tar)).ok());
  CHECK(entries_in(store.images_dir() + "/blobs/sha256") == 0);
}

TEST_CASE("a zstd layer may end where a chunk ends") {
  if (!is_root()) return;
  TestImage image;
  image.layers = {TarBuilder().file("a", "text").finish()};
  image.layers[0].resize(layers::kMaxChunkBytes);
  CHECK(Library().load(oci_archive({image}, zstd)).ok());
}

TEST_CASE("invalid archives are refused and change nothing") {
  if (!is_root()) return;
  const TestImage image;
  const std::string config = hex(layers::digest_of(image.config())) + ".json";
  const std::string layer = hex(layers::digest_of(image.layers[0])) + "/layer.tar";
  const auto with = [&](const std::string& manifest) {
    return cannot_load(docker_archive_with_manifest(image, manifest));
  };
  const auto manifest = [](const std::string& config_path, const std::string& layers) {
    return R"([{"Config":")" + config_path + R"(","RepoTags":["a:b"],"Layers":[)" + layers + "]}]";
  };

  CHECK(contains(cannot_load(""), "archive"));
  CHECK(contains(cannot_load("no archive at all"), "archive"));
  CHECK(contains(cannot_load(TarBuilder().file("f", "x").finish()), "neither manifest.json"));
  CHECK(contains(with("["), "JSON"));
  CHECK(contains(with("{}"), "list of images"));
  CHECK(contains(with("[]"), "list of images"));
  CHECK(contains(with("[1]"), "configuration"));
  CHECK(contains(with(R"([{"Config":7}])"), "\"Config\" is not a string"));
  CHECK(contains(with(manifest("nowhere.json", "")),
                 "configuration \"nowhere.json\" is in the manifest, but not in the archive"));
  CHECK(contains(with(manifest("../../etc/passwd", "")), "\"..\""));
  CHECK(contains(with(manifest(config, R"("nowhere.tar")")),
                 "layer \"nowhere.tar\" is in the manifest, but not in the archive"));
  CHECK(contains(with(manifest(config, "")), "lists 0 layers"));
  CHECK(contains(with(manifest(config, "\"" + layer + "\",\"" + layer + "\"")), "lists 2 layers"));
  CHECK(contains(with(replaced(manifest(config, "\"" + layer + "\""), "a:b", "A B")),
                 "not a valid image name"));

  TestImage mismatched = image;
  mismatched.layers = {TarBuilder().file("another", "layer").finish()};
  TarBuilder wrong_diff_id;
  wrong_diff_id.file("c.json", mismatched.config())
      .file("l.tar", image.layers[0])
      .file("manifest.json", manifest("c.json", R"("l.tar")"));
  CHECK(contains(cannot_load(wrong_diff_id.finish()), "does not match its digest"));

  TarBuilder wrong_name;
  wrong_name.file(config, image.config() + " ")
      .file(layer, image.layers[0])
      .file("manifest.json", manifest(config, "\"" + layer + "\""));
  CHECK(contains(cannot_load(wrong_name.finish()), "digest in its file name"));

  const std::string oci = oci_archive({image});
  const auto broken_oci = [&](const std::string& from, const std::string& to) {
    return cannot_load(replaced(oci, from, to));
  };
  CHECK(contains(broken_oci("\"PATH=/bin\"", "\"PATH=/usr\""), "does not match this digest"));
  CHECK(contains(broken_oci("shell", "SHELL"), "does not match its digest"));
  TestImage few = image;
  few.more_config += ",\"Env\":7";
  CHECK(contains(cannot_load(oci_archive({few})), "\"Env\" is not a list of strings"));
}

TEST_CASE("huge, deep and endless documents are refused") {
  if (!is_root()) return;
  CHECK(contains(
      cannot_load(TarBuilder().file("manifest.json", "[" + std::string(5 << 20, ' ')).finish()),
      "4194304 bytes"));
  CHECK(
      contains(cannot_load(TarBuilder().file("manifest.json", std::string(100'000, '[')).finish()),
               "nested"));
  TarBuilder many;
  for (int i = 0; i < 5000; ++i) many.file("f" + std::to_string(i) + ".json", "{}");
  CHECK(contains(cannot_load(many.finish()), "too many files"));
  TarBuilder heavy;
  for (int i = 0; i < 6; ++i)
    heavy.file("f" + std::to_string(i) + ".json", "{" + std::string(3 << 20, ' '));
  CHECK(contains(cannot_load(heavy.finish()), "too many bytes"));
  TarBuilder circle;
  circle.symlink("a", "b").symlink("b", "a").file("manifest.json", R"([{"Config":"a"}])");
  CHECK(contains(cannot_load(circle.finish()), "form a loop"));
  TestImage tall;
  tall.layers.assign(200, tall.layers[0]);
  CHECK(contains(cannot_load(docker_archive(tall)), "twice"));
  TarBuilder itself;
  const std::string index =
      R"({"manifests":[{"mediaType":"application/vnd.oci.image.index.v1+json","digest":"sha256:)" +
      std::string(64, '0') + "\"}]}";
  itself.file("index.json", index).file("blobs/sha256/" + std::string(64, '0'), index);
  CHECK(contains(cannot_load(itself.finish()), "does not match this digest"));
}

TEST_CASE("hostile layers in archives are refused, and the error names the layer") {
  if (!is_root()) return;
  TestImage image;
  image.layers = {TarBuilder().symlink("out", "/tmp").file("out/es-images-victim", "x").finish()};
  for (const std::string& archive : {docker_archive(image), oci_archive({image}, gzip)}) {
    CHECK(contains(cannot_load(archive), "symbolic link"));
    CHECK_FALSE(std::filesystem::exists("/tmp/es-images-victim"));
  }
  // After the end of its tar, the layer continues with zeros.
  const Pack bomb = [](const std::string& layer) {
    std::string packed = gzip(layer);
    for (int i = 0; i < 100; ++i) packed += gzip(std::string(1 << 20, '\0'));
    return packed;
  };
  CHECK(contains(cannot_load(oci_archive({TestImage()}, bomb)), "times its size"));
}

TEST_CASE("an archive that is cut off at any of 50 places is refused") {
  if (!is_root()) return;
  const TestImage image;
  for (const std::string& archive : {docker_archive(image), oci_archive({image}, gzip),
                                     gzip(docker_archive(image)), zstd(oci_archive({image}))}) {
    for (size_t part = 0; part < 50; ++part) {
      const size_t length = archive.size() * part / 50;
      // A tar ends with two empty blocks. More data may follow or be missing there.
      TarBuilder whole;
      Library store;
      const auto loaded = store.load(archive.substr(0, length));
      if (loaded.ok())
        CHECK(store.library.images()[0].id == layers::digest_of(image.config()));
      else
        CHECK(store.library.images().empty());
      // The image does not need the last part of the archive.
      if (part < 36) CHECK_FALSE(loaded.ok());
      CHECK(entries_in(store.images_dir() + "/temporary") == 0);
    }
  }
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
