// Tar-split metadata: an unpacked layer becomes its archive again.

#include <doctest.h>

#include "platform/linux/layers/layer_unpacker.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {

TEST_CASE("tar-split metadata restores the archive of its layer, from any offset") {
  if (!is_root()) return;
  const TempDir dir;
  const std::string tar = TarBuilder()
                              .directory("etc")
                              .file("etc/empty", "")
                              .file("etc/" + std::string(200, 'n'), std::string(200'000, 'x'))
                              .symlink("link", "etc")
                              .file("etc/.wh.gone", "")
                              .finish() +
                          "bytes after the end";
  TextSource source(tar);
  const UnpackedLayer layer = unpack_blob(source, dir.make("layer"), {}).value();
  CHECK(layer.diff_id == "sha256:" + crypto::to_hex(crypto::sha256(tar)));
  CHECK(layer.blob_digest == layer.diff_id);
  CHECK(read_file(layer.tar_split_path()).size() < 2'000);
  for (const size_t offset : {size_t{0}, size_t{513}, size_t{70'000}, tar.size()}) {
    CAPTURE(offset);
    const auto archive = LayerArchive::open(layer.directory, layer.tar_split_path()).value();
    REQUIRE(archive->skip(offset).ok());
    CHECK(read_all(*archive, tar.size()).value() == tar.substr(offset));
  }
}

TEST_CASE("the disk keeps its reserve also if a layer is large outside its files") {
  if (!is_root()) return;
  const TempDir dir;
  TextSource source(TarBuilder().finish() + std::string(1 << 20, 'x'));
  LayerLimits limits;
  limits.min_free_bytes = uint64_t{1} << 60;
  const auto layer = unpack_blob(source, dir.make("layer"), limits);
  REQUIRE_FALSE(layer.ok());
  CHECK(layer.error().message.find("the disk is almost full") != std::string::npos);
  CHECK(read_file(dir.path() + "/layer.recipe").empty());
}

}  // namespace es::layers
