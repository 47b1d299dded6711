#include "platform/linux/layers/content_writer.h"

#include <algorithm>

namespace es::layers {

namespace {

// Files at the start of an archive are not looked up, so a tiny layer reads no other recipe.
constexpr uint64_t kUnsharedArchiveBytes = 128 << 10;

uint64_t hash_of_block(std::string_view bytes) {
  return bytes.size() < kMinFileChunkBytes ? 0
                                           : chunk_hash(bytes.substr(chunk_header_bytes(bytes)));
}

}  // namespace

// Fills `block_`. The holes of a sparse file become zeros.
Status ContentWriter::read_block(TarReader& tar, uint64_t offset, size_t size) {
  block_.clear();
  while (block_.size() < size) {
    const uint64_t end = offset + block_.size();
    if (rest_.bytes.empty()) {
      ES_TRY(rest_, tar.content());
    }
    if (rest_.bytes.empty() || rest_.offset >= offset + size) break;
    if (rest_.offset < end) return invalid("chunks of a file overlap");
    block_.resize(static_cast<size_t>(rest_.offset - offset));
    const std::string_view part = rest_.bytes.substr(0, size - block_.size());
    block_ += part;
    rest_ = {rest_.offset + part.size(), rest_.bytes.substr(part.size())};
  }
  block_.resize(size);
  return {};
}

// Returns a file of the same size that may begin with the same chunk.
std::optional<ChunkReader::Location> ContentWriter::find_file(const TarEntry& entry,
                                                              uint64_t chunk_hash) {
  if (chunk_hash == 0 || entry.offset + entry.size <= kUnsharedArchiveBytes) return std::nullopt;
  if (!index_) chunks_.emplace(*(index_ = get_index_()));
  const std::optional<ChunkReader::Location> found = chunks_->locate(chunk_hash);
  if (found && found->recipe->extent(found->extent).value_or({}).file_bytes == entry.size)
    return found;
  return std::nullopt;
}

// Compares the bytes, because a hash can be forged, and the older pack may be damaged.
bool ContentWriter::share_block(const ChunkReader::Location& older, uint32_t first_extent,
                                uint32_t number) {
  const Extent extent = older.recipe->extent(older.extent + number).value_or({});
  if (packs_.read(extent, block_.size()).value_or({}) != block_) return false;
  // From now on, the garbage collection spares the block. It has done so until now if the older
  // layer still exists.
  extents_.put(first_extent + number, extent);
  return older.recipe->is_linked();
}

// Moves the first `count` extents of a file into the layer's own pack.
Status ContentWriter::copy_blocks(uint32_t first_extent, uint32_t count) {
  const uint64_t file_bytes = extents_.get(first_extent).file_bytes;
  for (uint32_t number = 0; number < count; ++number) {
    ES_TRY(const std::string_view bytes,
           packs_.read(extents_.get(first_extent + number), extent_bytes(file_bytes, number)));
    ES_CHECK(pack_.write(first_extent, number, bytes));
  }
  return {};
}

Status ContentWriter::write_file(const TarEntry& entry, uint32_t first_extent, TarReader& tar) {
  const bool is_sparse = entry.offset == 0;
  // Other nodes can get a segment only when all its small files are written.
  const uint64_t segment = (entry.offset + entry.size) / kSegmentBytes;
  if (std::exchange(segment_, segment) != segment) ES_CHECK(pack_.flush_fragment());
  rest_ = {};
  std::optional<ChunkReader::Location> older;
  for (uint32_t number = 0; number < count_extents(entry.size); ++number) {
    ES_CHECK(read_block(tar, uint64_t{number} * kPackBlockBytes, extent_bytes(entry.size, number)));
    const uint64_t hash = is_sparse ? 0 : hash_of_block(block_);
    if (number == 0) older = find_file(entry, hash);
    if (older && share_block(*older, first_extent, number)) continue;
    if (std::exchange(older, std::nullopt)) ES_CHECK(copy_blocks(first_extent, number));
    extents_.put(first_extent + number, {number == 0 ? entry.size : 0, hash});
    ES_CHECK(pack_.write(first_extent, number, block_));
  }
  if (!older) {
    own_bytes_ += entry.size;
    return {};
  }
  const PackId id = extents_.get(first_extent).pack;
  OlderPack& pack = older_packs_[id];
  pack.checksum = older->recipe->summary().packs.at(id);
  pack.used_bytes += entry.size;
  pack.files.push_back(first_extent);
  return {};
}

Result<std::map<PackId, uint64_t>> ContentWriter::finish() {
  std::multimap<uint64_t, PackId> by_use;
  for (const auto& [id, pack] : older_packs_) by_use.emplace(pack.used_bytes, id);
  auto first_kept = by_use.begin();
  uint64_t smaller_bytes = own_bytes_;
  for (auto one = by_use.begin(); one != by_use.end(); smaller_bytes += one++->first) {
    if (one->first < std::max(smaller_bytes, kMinSharedBytes)) first_kept = std::next(one);
  }
  std::map<PackId, uint64_t> kept;
  for (auto one = by_use.begin(); one != by_use.end(); ++one) {
    const OlderPack& pack = older_packs_[one->second];
    const bool is_large = one == first_kept || !kept.empty();
    // A stub cannot reach an object if the tables of its pack are damaged.
    if (is_large && packs_.checksum_of_tables(one->second).value_or(0) == pack.checksum) {
      kept[one->second] = pack.checksum;
      continue;
    }
    if (one == first_kept) ++first_kept;
    for (const uint32_t file : pack.files)
      ES_CHECK(copy_blocks(file, count_extents(extents_.get(file).file_bytes)));
  }
  return kept;
}

}  // namespace es::layers
