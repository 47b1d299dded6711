#pragma once
// An ImageLibrary in a temporary directory.

#include <doctest.h>

#include "platform/linux/os/file.h"
#include "services/shared/images/image_library.h"
#include "tests/unit/images/archives.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::images {

using layers::count_files, layers::is_root, layers::read_file, layers::TempDir, layers::zstd;

inline const Platform kNode{"amd64", "linux", ""};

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
    ES_TRY(const PackedArchive packed, pack_archive(source, library.layers(), node, limits));
    return library.add_images(packed.images);
  }
  std::string images_dir() const { return dir.path() + "/images"; }
};

inline size_t entries_in(const std::string& dir) {
  return static_cast<size_t>(std::distance(std::filesystem::directory_iterator(dir), {}));
}

inline std::string cannot_load(const std::string& archive) {
  Library store;
  const auto loaded = store.load(archive);
  CHECK_FALSE(loaded.ok());
  CHECK(store.library.images().empty());
  CHECK(entries_in(store.images_dir() + "/layers") == 0);
  CHECK(entries_in(store.images_dir() + "/packs") == 0);
  CHECK(entries_in(store.images_dir() + "/temporary") == 0);
  CHECK(entries_in(store.images_dir() + "/blobs/sha256") == 0);
  return loaded.ok() ? "" : loaded.error().message;
}

inline bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

// Pre: the layer is small, so that it has a plain directory.
inline std::string read_layer_file(const std::string& layer, const std::string& path) {
  return os::read_small_file(layer + path).value();
}

}  // namespace es::images
