// Tar-split metadata: an unpacked layer becomes its archive again.

#include <doctest.h>

#include "platform/linux/os/file.h"
#include "tests/unit/linux_layers/stored_layers.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {

TEST_CASE("tar-split metadata restores the archive of its layer") {
  if (!is_root()) return;
  StoredLayers layers;
  const std::string tar = TarBuilder()
                              .directory("etc")
                              .file("etc/empty", "")
                              .file("etc/" + std::string(200, 'n'), std::string(200'000, 'x'))
                              .symlink("link", "etc")
                              .file("etc/.wh.gone", "")
                              .finish() +
                          "bytes after the end";
  const PackedLayer layer = layers.pack(tar).value();
  CHECK(layer.diff_id == "sha256:" + crypto::to_hex(crypto::sha256(tar)));
  CHECK(layer.blob_digest == layer.diff_id);
  CHECK(read_file(layer.files->recipe_path).size() < 2'000);
  REQUIRE(layers.store.add_layer(layer).ok());
  CHECK((layers.archive(layer.diff_id) == tar));
}

TEST_CASE("the disk keeps its reserve also if a layer is large outside its files") {
  const TempDir dir;
  const os::FileHandle file = os::create_file(dir.path() + "/recipe", "", 0600).value();
  const LayerLimits limits{.min_free_bytes = uint64_t{1} << 60};
  RecipeWriter recipe(file.get(), limits);
  TextSource source(TarBuilder().finish() + std::string(1 << 20, 'x'));
  TarSplitWriter tar_split(source, recipe, kMaxArchiveBytes);
  const Status read = skip_all(tar_split);
  REQUIRE_FALSE(read.ok());
  CHECK(read.error().message.find("the disk is almost full") != std::string::npos);
  CHECK(read_file(dir.path() + "/recipe").empty());
}

}  // namespace es::layers
