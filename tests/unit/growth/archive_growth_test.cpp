// Image archives: files, entries of layers, attributes, tags, and indexes that refer to each other.

#include "doctest/doctest.h"
#include "platform/linux/layers/archive_reader.h"
#include "services/shared/images/archive_plan.h"
#include "tests/unit/growth/cost.h"
#include "tests/unit/images/archives.h"
#include "tests/unit/linux_layers/stored_layers.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::growth {
namespace {

using layers::TarBuilder;
using layers::TempDir;
using layers::TextSource;

const Platform kNode{"amd64", "linux", ""};

std::string refusal(const std::string& archive) {
  const layers::StoredLayers layers;
  TextSource source(archive);
  auto contents = layers::read_archive(source, layers.store, {});
  REQUIRE(contents.ok());
  const auto planned = images::plan_images(*contents, kNode);
  return planned.ok() ? std::string() : planned.error().message;
}

TEST_CASE("files of an archive") {
  check_growth("documents and links", 250, 3, [](size_t size) {
    TarBuilder tar;
    for (size_t i = 0; i < size; ++i) {
      tar.file("d" + std::to_string(i) + ".json", "{}");
      tar.symlink("l" + std::to_string(i), "d0.json");
    }
    return [archive = tar.finish()] {
      TextSource source(archive);
      const auto contents =
          layers::read_archive(source, layers::LayerStore::for_reading("/nonexistent"), {});
      REQUIRE(contents.ok());
    };
  });
}

TEST_CASE("slow: entries of a layer") {
  check_growth("files, directories and links", 100, 3, [](size_t size) {
    TarBuilder tar;
    for (size_t i = 0; i < size; ++i) {
      const std::string name = std::to_string(i);
      tar.directory("directory" + name).file("directory" + name + "/file", name);
      tar.symlink("link" + name, "directory0").file("same", name);
    }
    return [layer = tar.finish()] {
      const TempDir dir;
      const auto unpacked = layers::unpack(layer, dir.path());
      REQUIRE_MESSAGE(unpacked.ok(), unpacked.error().message);
    };
  });
}

TEST_CASE("an extended header of a layer") {
  // libarchive's work on it must not grow faster than the file either.
  const auto unpacking = [](const std::string& key, const std::string& value) {
    const std::string layer = TarBuilder().pax({{key, value}}).file("file", "x").finish();
    return [layer] {
      const TempDir dir;
      (void)layers::unpack(layer, dir.path());
    };
  };
#ifndef ES_SYSTEM_LIBRARIES  // a known limit of that build (docs/internals/building.md)
  check_growth("access control lists", 1'000, 4, [&](size_t size) {
    std::string entries;
    for (size_t i = 0; i < size; ++i) entries += "user:" + std::to_string(i) + ":rwx,";
    return unpacking("SCHILY.acl.access", entries);
  });
#endif
  check_growth("maps of a sparse file", 1'000, 4, [&](size_t size) {
    std::string map;
    for (size_t i = 0; i < size; ++i) map += (i == 0 ? "" : ",") + std::to_string(i * 2) + ",1";
    return unpacking("GNU.sparse.map", map);
  });
}

TEST_CASE("names of an image") {
  if (!layers::is_root()) return;  // the files of its layer belong to root
  const auto archive = [](size_t names) {
    images::TestImage image;
    for (size_t i = 0; i < names; ++i) image.name += "\",\"n" + std::to_string(i) + ":1";
    return images::docker_archive(image);
  };
  CHECK(refusal(archive(200)).empty());
  CHECK(refusal(archive(20'000)) == "the image has more than 256 names");
  CHECK(refusal(archive(100'000)) == "the JSON text has more than 30,000 values");
}

// Four indexes, each with many references to the next one: a limit on the depth is not enough.
TEST_CASE("slow: indexes that name each other") {
  TarBuilder tar;
  std::string below = R"({"manifests":[]})";
  for (int depth = 0; depth < 4; ++depth) {
    images::add_blob(tar, below);
    std::string manifests;
    for (int i = 0; i < 1'000; ++i) {
      manifests += (i == 0 ? "" : ",") + images::descriptor("index.v1+json", below);
    }
    below = R"({"manifests":[)" + manifests + "]}";
  }
  tar.file("index.json", below);
  const std::string error = refusal(tar.finish());
  CHECK_MESSAGE(error.starts_with("the archive's indexes"), error);
}

}  // namespace
}  // namespace es::growth
