#include "platform/linux/mirrors/blocks.h"

#include <unistd.h>

#include <algorithm>
#include <bit>

namespace es::mirrors {

static_assert(std::endian::native == std::endian::little && sizeof(Block) == 20);

std::string_view bytes_of_blocks(std::span<const Block> blocks) {
  return {reinterpret_cast<const char*>(blocks.data()), blocks.size_bytes()};
}

Blocks blocks_in(std::string_view bytes) {
  Blocks blocks(bytes.size() / sizeof(Block));
  bytes.copy(reinterpret_cast<char*>(blocks.data()), blocks.size() * sizeof(Block));
  return blocks;
}

crypto::KeyedHash hash_of_chunk(const std::string& key, const Blocks& blocks) {
  return blocks.front().is_summary() ? blocks.front().hash
                                     : crypto::keyed_hash(key, bytes_of_blocks(blocks));
}

std::optional<Block> summary_of(const std::string& key, const Blocks& blocks) {
  const uint64_t begin = blocks.front().chunk() * kChunkBytes;
  for (uint64_t at = begin; const Block& block : blocks) {
    if (block.offset() != at || at % kBlockBytes != 0) return std::nullopt;
    at = block.end();
  }
  return Block::at(blocks.back().end(), 0, hash_of_chunk(key, blocks));
}

Expansion expand(int file, const std::string& key, const Block& summary) {
  const uint64_t begin = summary.chunk() * kChunkBytes;
  std::string bytes(static_cast<size_t>(summary.end() - begin), '\0');
  const ssize_t size = pread(file, bytes.data(), bytes.size(), static_cast<off_t>(begin));
  Expansion found{.is_readable = size >= 0};
  for (size_t at = 0; at < bytes.size(); at += kBlockBytes) {
    const std::string_view part = std::string_view(bytes).substr(at, kBlockBytes);
    found.blocks.push_back(Block::at(begin + at, part.size(), crypto::keyed_hash(key, part)));
  }
  found.is_intact = size == std::ssize(bytes) && hash_of_chunk(key, found.blocks) == summary.hash;
  if (found.is_intact) return found;
  for (Block& block : found.blocks) block.hash = {};
  return found;
}

}  // namespace es::mirrors
