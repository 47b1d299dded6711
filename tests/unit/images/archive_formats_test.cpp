// Loading archives of all formats.

#include "tests/unit/images/test_library.h"

namespace es::images {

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
        CHECK(read_layer_file(layer, "/bin/sh") == "shell");
        // No layer is a blob: only the configuration, and what proves the digests, an index and a manifest.
        CHECK(entries_in(store.images_dir() + "/blobs/sha256") <= (found.digests.empty() ? 1 : 3));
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
  CHECK(read_layer_file(
            layers.layers_dir() + "/" + layers::LayerStore::layer_name(layers::digest_of(layer)),
            "/a") == std::string(700, 'x'));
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

TEST_CASE("a zstd layer may end where a chunk ends") {
  if (!is_root()) return;
  TestImage image;
  image.layers = {TarBuilder().file("a", "text").finish()};
  image.layers[0].resize(layers::kMaxChunkBytes);
  CHECK(Library().load(oci_archive({image}, zstd)).ok());
}

}  // namespace es::images
