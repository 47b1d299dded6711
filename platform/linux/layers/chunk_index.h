#pragma once
// ChunkIndex: finds chunks (segment.h) in the layers of this node, so that they are neither
// transferred nor stored again. LayerStore::chunk_index() makes it from the recipes, without reading
// any content. It never changes, so several threads can use it. Layers may be removed meanwhile.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "platform/linux/layers/recipe.h"
#include "platform/linux/layers/segment.h"

namespace es::layers {

class ChunkIndex final : public KnownChunks {
 public:
  // 4 MiB of memory. Chunks beyond this number are unknown.
  static constexpr size_t kMaxChunks = 1 << 18;

  struct Layer {
    std::string recipe;                       // path
    std::set<uint32_t> damaged_extents = {};  // their numbers
  };
  // `layers`: the most useful first. Leaves out what it cannot read.
  ChunkIndex(const std::vector<Layer>& layers, std::string packs_dir);

  bool empty() const { return entries_.empty(); }
  bool contains(uint64_t hash) const override { return find(hash) != nullptr; }
  // All hashes in the form of a chunk list, ascending.
  std::string hashes() const;

 private:
  friend class ChunkReader;
  struct Entry {
    uint64_t hash;
    uint32_t extent;  // its number
    uint32_t recipe;  // in `recipes_`
  };
  const Entry* find(uint64_t hash) const;
  void remove_duplicates();

  std::vector<std::string> recipes_;
  std::string packs_dir_;
  std::vector<Entry> entries_;  // by hash
};

// Reads the chunks of an index, which must outlive it. Use it from one thread at a time.
class ChunkReader {
 public:
  explicit ChunkReader(const ChunkIndex& index) : index_(index), packs_(index.packs_dir_) {}

  struct Location {
    Recipe* recipe;   // valid until the next call
    uint32_t extent;  // its number
  };
  // The hash does not prove that the chunk there is equal.
  std::optional<Location> locate(uint64_t hash);
  // Returns false unless `to` has received `size` bytes with this hash.
  bool read(uint64_t hash, char* to, size_t size);

 private:
  const ChunkIndex& index_;
  std::map<uint32_t, Recipe> recipes_;  // a few that were used
  PackReader packs_;
};

}  // namespace es::layers
