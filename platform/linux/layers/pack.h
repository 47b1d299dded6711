#pragma once
// A pack is the SquashFS file of a layer (docs/internals/formats/packed-layer.md). It has the
// layer's whole tree, but only the contents that are new on this node. This file reads contents by
// their extents, so it needs neither a mount nor a finished pack.

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "platform/linux/layers/scratch_memory.h"
#include "platform/linux/layers/segment.h"
#include "platform/linux/os/file_handle.h"

struct ZSTD_DCtx_s;

namespace es::layers {

// Random, so that a layer that is stored again does not get the name of its older pack.
using PackId = uint32_t;
// Returns the name of the pack's file: 8 hexadecimal digits.
std::string pack_name(PackId pack);
Error damaged_pack(PackId pack);  // kCorrupt

// A page fault decompresses a whole block. With 128 KiB, a program that is short of memory was a
// third slower than from plain files (docs/internals/design/images.md#packs).
constexpr size_t kPackBlockBytes = kFileChunkBytes;
constexpr size_t kSuperblockBytes = 96;

// The directories of a pack: the layer, and the lower layer in which stubs find their contents.
inline constexpr std::string_view kTreeLayer = "tree";
inline constexpr std::string_view kObjectsLayer = "objects";
inline constexpr std::string_view kObjectsDirectory = ".es-objects";  // in kObjectsLayer

// Where kPackBlockBytes of a file's content are, or its rest. Small files share a block.
struct Extent {
  uint64_t file_bytes = 0;  // in the first extent of a file, its size; otherwise 0
  uint64_t chunk_hash = 0;  // see segment.h; 0: these bytes are no chunk
  PackId pack = 0;
  uint32_t object = 0;        // the number of the file's first extent in the layer of that pack
  uint64_t position = 0;      // of the block in the pack; 0: it is not written yet
  uint32_t stored_bytes = 0;  // of the block; 0: it consists of zeros
  bool is_compressed = false;
  uint32_t checksum = 0;  // of the stored bytes
  uint32_t offset = 0;    // in the decompressed block

  static constexpr auto kFields = field_list(
      field(1, "FileBytes", &Extent::file_bytes), field(2, "ChunkHash", &Extent::chunk_hash),
      field(3, "Pack", &Extent::pack), field(4, "Object", &Extent::object),
      field(5, "Position", &Extent::position), field(6, "StoredBytes", &Extent::stored_bytes),
      field(7, "IsCompressed", &Extent::is_compressed), field(8, "Checksum", &Extent::checksum),
      field(9, "Offset", &Extent::offset));
  bool operator==(const Extent&) const = default;
};

// Pre: `file_bytes` is below 2^48.
inline uint32_t count_extents(uint64_t file_bytes) {
  return static_cast<uint32_t>((file_bytes + kPackBlockBytes - 1) / kPackBlockBytes);
}
// Returns how many bytes of the file its extent `number`, counted from 0, has.
inline size_t extent_bytes(uint64_t file_bytes, uint32_t number) {
  return static_cast<size_t>(
      std::min<uint64_t>(kPackBlockBytes, file_bytes - uint64_t{number} * kPackBlockBytes));
}
inline uint32_t block_checksum(std::string_view stored) {
  return static_cast<uint32_t>(chunk_hash(stored));
}

// The extents of a layer that is being written. Several threads may use it.
class ExtentTable {
 public:
  // `scratch_dir`: see ScratchMemory.
  explicit ExtentTable(std::string scratch_dir = {}) : memory_(std::move(scratch_dir)) {}

  Status status() const;  // see ScratchMemory
  uint32_t size() const;
  // Returns an extent without a position if `number` is not below size().
  Extent get(uint32_t number) const;
  // Pre: `number` is at most size().
  void put(uint32_t number, const Extent& extent);

 private:
  mutable std::mutex mutex_;
  using Extents = std::deque<Extent, ScratchAllocator<Extent>>;
  ScratchMemory memory_;  // guarded by mutex_, like the extents
  Extents& extents_ = make_in<Extents>(memory_);
};

// Reads from the packs in one directory. It holds up to 32 descriptors, and 400 KiB.
class PackReader {
 public:
  explicit PackReader(std::string directory) : directory_(std::move(directory)) {}

  // Returns the first `size` bytes of the extent, valid until the next call. Errors: kUnavailable
  // if it is not written yet; kCorrupt if its pack is damaged or gone; kIo.
  Result<std::string_view> read(const Extent& extent, size_t size);
  // Like read(), but returns the extent's block as it is stored.
  Result<std::string_view> read_stored(const Extent& extent);
  // Returns the checksum of all that is no content: of the superblock, and then of the tables.
  // Errors: kCorrupt, kIo.
  Result<uint64_t> checksum_of_tables(PackId pack);
  // Frees the cached pages of the pack's file, so that the next read reaches the disk.
  void drop_cache(PackId pack);
  // Frees all buffers and descriptors.
  void release_buffers() { *this = PackReader(directory_); }

 private:
  struct Block {
    PackId pack = 0;
    uint64_t position = 0;
    std::string bytes;
  };
  struct FreeContext {
    void operator()(ZSTD_DCtx_s* context) const;
  };
  Result<int> open(PackId pack);
  void decompress(std::string_view stored, std::string& bytes);

  std::string directory_;
  std::map<PackId, os::FileHandle> files_;
  std::array<Block, 3> blocks_;  // the most recently used first
  std::string stored_;
  std::unique_ptr<ZSTD_DCtx_s, FreeContext> context_;
};

// Returns where the contents of a finished pack end, and its tables begin; 0 if that is unreadable.
uint64_t position_of_tables(int pack_file);

}  // namespace es::layers
