#pragma once
// A LayerStore in a temporary directory.

#include <cstdint>
#include <string>

#include "core/base/prng.h"
#include "platform/linux/layers/layer_packer.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {

inline std::string incompressible(uint64_t seed, size_t size) {
  Prng random(seed);
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.next());
  return bytes;
}

struct StoredLayers {
  Result<PackedLayer> pack(const std::string& tar, const LayerLimits& limits = {}) const {
    TextSource source(tar);
    return pack_blob(source, store, store.begin_layer().value(), limits);
  }
  // Returns the diff ID.
  std::string add(const std::string& tar, const LayerLimits& limits = {}) {
    const Result<PackedLayer> layer = pack(tar, limits);
    REQUIRE_MESSAGE(layer.ok(), layer.error().message);
    REQUIRE(store.add_layer(*layer).ok());
    return layer->diff_id;
  }
  std::string archive(const std::string& diff_id) const {
    return read_all(*store.layer_archive(diff_id).value(), SIZE_MAX).value_or("unreadable");
  }
  std::string pack_path(const std::string& diff_id) const {
    return store.packs_dir() + "/" + pack_name(store.layer_summary(diff_id).value().pack);
  }
  std::string recipe_path(const std::string& diff_id) const {
    return directory.path() + "/recipes/" + diff_id.substr(7) + ".recipe";
  }

  TempDir directory;
  LayerStore store = LayerStore::open(directory.path()).value();
};

// Changes one byte of a file, as a worn card does. A negative position counts from the end.
inline void damage(const std::string& path, std::streamoff position) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(position, position < 0 ? std::ios::end : std::ios::beg);
  const auto byte = static_cast<char>(~file.peek());
  file.seekp(position, position < 0 ? std::ios::end : std::ios::beg);
  REQUIRE(file.put(byte).flush().good());
}

// Makes a plain layer in place of the empty `directory`.
inline Result<LayerStats> unpack(const std::string& tar, const std::string& directory,
                                 LayerLimits limits = {}) {
  const StoredLayers layers;
  limits.min_mounted_bytes = UINT64_MAX;
  ES_TRY(const PackedLayer layer, layers.pack(tar, limits));
  std::filesystem::rename(layer.files->directory, directory);
  return layer.stats;
}

}  // namespace es::layers
