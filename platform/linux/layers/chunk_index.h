#pragma once
// ChunkIndex: finds chunks (segment.h) in the layers of this node. LayerStore::chunk_index() makes
// it. It never changes, so several threads can use it. Layers may be removed meanwhile.
//
// The first index that includes a layer reads its files, and saves their hashes beside its
// tar-split metadata: 16 bytes for each chunk. That file is only a cache, and every chunk is
// compared with its hash when it is read.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "platform/linux/layers/segment.h"
#include "platform/linux/layers/tar_split.h"

namespace es::layers {

class ChunkIndex final : public KnownChunks {
 public:
  // 4 MiB of memory. Chunks beyond this number are unknown, and are transferred again.
  static constexpr size_t kMaxChunks = 1 << 18;

  // Appended to the path of the tar-split metadata.
  static constexpr std::string_view kCacheSuffix = ".chunks";

  struct Layer {
    std::string directory;
    std::string tar_split;  // path
  };
  // Called before each read of a file. Once it returns false, no more files are read.
  using MayContinue = std::function<bool()>;
  // `layers`: the most useful first. Leaves out what it cannot read. `may_continue` may be empty.
  ChunkIndex(std::vector<Layer> layers, const MayContinue& may_continue);

  bool empty() const { return entries_.empty(); }
  bool contains(uint64_t hash) const override { return find(hash) != nullptr; }
  // All hashes in the form of a chunk list, ascending.
  std::string hashes() const;

  // Keeps the last layer and file open. The index must outlive it.
  class Reader {
   public:
    explicit Reader(const ChunkIndex& index) : index_(index) {}
    // Returns false unless `to` has received `size` bytes with this hash.
    bool read(uint64_t hash, char* to, size_t size);

   private:
    const ChunkIndex& index_;
    size_t layer_ = 0;  // of `steps_`
    std::optional<TarSplitReader> steps_;
    uint64_t position_ = 0;  // of the step of `file_`
    os::FileHandle file_;
  };

 private:
  struct Entry {
    uint64_t hash;
    uint64_t position : 30;  // of the file's step in the tar-split metadata
    uint64_t number : 20;    // of the chunk in the file
    uint64_t layer : 14;     // in `layers_`
  };
  const Entry* find(uint64_t hash) const;
  bool read_cache(const std::string& path);
  bool hash_files(const Layer& layer, const MayContinue& may_continue);
  void remove_duplicates();

  std::vector<Layer> layers_;
  std::vector<Entry> entries_;  // by hash
};

}  // namespace es::layers
