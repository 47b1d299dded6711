// Archives that are invalid, hostile or cut off.

#include "tests/unit/images/test_library.h"

namespace es::images {

namespace {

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
  Library store({.layer = {.max_bytes = 10 << 20}});
  CHECK(contains(store.load(oci_archive({TestImage()}, bomb)).error().message, "more than 20 MiB"));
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

}  // namespace es::images
