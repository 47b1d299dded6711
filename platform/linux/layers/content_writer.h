#pragma once
// ContentWriter: stores the contents of a new layer's files. A file that an older layer has as well
// keeps the extents of that one, and becomes a stub. The others go into the layer's own pack.
//
// Each older pack costs a mount, so their number is bounded as in a geometric repack of Git. The
// layer keeps only those from which it uses at least as much as from all smaller ones and from its
// own pack together. What it uses of the others is copied.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "platform/linux/layers/chunk_index.h"
#include "platform/linux/layers/pack_writer.h"

namespace es::layers {

// Errors: those of the archive, of PackWriter and of PackReader.
class ContentWriter {
 public:
  // A pack from which a layer uses less is not worth its mount.
  static constexpr uint64_t kMinSharedBytes = 1 << 20;

  using GetIndex = std::function<std::shared_ptr<const ChunkIndex>()>;
  // `get_index` is called at most once. The references outlive the writer.
  ContentWriter(PackWriter& pack, ExtentTable& extents, std::string packs_dir, GetIndex get_index)
      : pack_(pack),
        extents_(extents),
        packs_(std::move(packs_dir)),
        get_index_(std::move(get_index)) {}

  // Reads the content of `entry`. Pre: it is not empty, and the table has `first_extent` extents.
  Status write_file(const TarEntry& entry, uint32_t first_extent, TarReader& tar);
  // Call this after the last file. Returns the older packs that stay, as for RecipeSummary::packs.
  Result<std::map<PackId, uint64_t>> finish();

 private:
  struct OlderPack {
    uint64_t checksum = 0;
    uint64_t used_bytes = 0;
    std::vector<uint32_t> files;  // their first extents
  };
  Status read_block(TarReader& tar, uint64_t offset, size_t size);
  std::optional<ChunkReader::Location> find_file(const TarEntry& entry, uint64_t chunk_hash);
  bool share_block(const ChunkReader::Location& older, uint32_t first_extent, uint32_t number);
  Status copy_blocks(uint32_t first_extent, uint32_t count);

  PackWriter& pack_;
  ExtentTable& extents_;
  PackReader packs_;
  GetIndex get_index_;
  std::shared_ptr<const ChunkIndex> index_;
  std::optional<ChunkReader> chunks_;
  std::map<PackId, OlderPack> older_packs_;
  uint64_t own_bytes_ = 0;
  uint64_t segment_ = 0;   // in which the last file has ended
  std::string block_;      // of the present file
  TarReader::Chunk rest_;  // of the present file; read, but not in a block yet
};

}  // namespace es::layers
