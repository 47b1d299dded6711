#pragma once
// The hashes of a file's data (docs/internals/formats/volume-pass.md).

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "platform/linux/crypto/keyed_hash.h"

namespace es::mirrors {

// PostgreSQL's page. Smaller blocks need a larger index, larger ones more traffic.
constexpr size_t kBlockBytes = 8 << 10;
// An index has the blocks of so much of a file together, or one summary in their place.
constexpr uint64_t kChunkBytes = 1 << 20;

struct Extent {
  uint64_t begin = 0;
  uint64_t end = 0;
};

// The data of a file is cut at its holes and at each multiple of kBlockBytes. A block without a length
// is a summary: it stands for all data from the beginning of its chunk up to its offset.
struct Block {
  uint32_t offset_low = 0;
  uint16_t offset_high = 0;
  uint16_t length = 0;
  crypto::KeyedHash hash = {};

  static Block at(uint64_t offset, size_t length, const crypto::KeyedHash& hash) {
    return {static_cast<uint32_t>(offset), static_cast<uint16_t>(offset >> 32),
            static_cast<uint16_t>(length), hash};
  }
  uint64_t offset() const { return uint64_t{offset_high} << 32 | offset_low; }
  uint64_t end() const { return offset() + length; }
  uint64_t chunk() const { return (end() - 1) / kChunkBytes; }
  bool is_summary() const { return length == 0; }
  bool operator==(const Block&) const = default;
};

using Blocks = std::vector<Block>;  // ascending

std::string_view bytes_of_blocks(std::span<const Block> blocks);
Blocks blocks_in(std::string_view bytes);

// Returns one hash for the blocks of a chunk, which is the same for their summary. Pre: there is one.
crypto::KeyedHash hash_of_chunk(const std::string& key, const Blocks& blocks);
// Returns nothing if the chunk has a hole, because file systems disagree about those.
std::optional<Block> summary_of(const std::string& key, const Blocks& blocks);

// Returns the blocks that a summary stands for, if the file still has their data. Otherwise, their
// hashes match nothing. Blocks.
struct Expansion {
  Blocks blocks = {};
  bool is_intact = false;
  bool is_readable = true;
};
Expansion expand(int file, const std::string& key, const Block& summary);

}  // namespace es::mirrors
