// Images with several platforms.

#include "services/shared/images/image_digests.h"
#include "services/shared/images/image_source.h"
#include "tests/unit/images/test_library.h"

namespace es::images {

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
    CHECK(read_layer_file(layers.layers_dir() + "/" +
                              layers::LayerStore::layer_name(store.library.images()[0].layers[0]),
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

}  // namespace es::images
