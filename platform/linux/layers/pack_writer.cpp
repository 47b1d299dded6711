#include "platform/linux/layers/pack_writer.h"

#include <utility>

#include "platform/linux/layers/checksum.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

Status PackWriter::start() {
  ES_CHECK(append(std::string(kSuperblockBytes, '\0')));
  return thread_.start([this] {
    written_ = write_blocks();
    blocks_.close(written_);
  });
}

Status PackWriter::write(uint32_t first_extent, uint32_t number, std::string_view bytes) {
  if (number > 0 || bytes.size() == kPackBlockBytes)
    return blocks_.push({std::string(bytes), {{first_extent + number, first_extent}}});
  if (fragment_.bytes.size() + bytes.size() > kPackBlockBytes) ES_CHECK(flush_fragment());
  fragment_.parts.push_back(
      {first_extent, first_extent, static_cast<uint32_t>(fragment_.bytes.size())});
  fragment_.bytes += bytes;
  return {};
}

Status PackWriter::flush_fragment() {
  if (fragment_.parts.empty()) return {};
  return blocks_.push(std::exchange(fragment_, {{}, {}, true}));
}

Status PackWriter::write_blocks() {
  BlockCompressor compressor;
  for (;;) {
    ES_TRY(const std::optional<Block> block, blocks_.pop());
    if (!block) return {};
    const std::string_view bytes = block->bytes;
    // Comparing the block with itself, shifted by one byte, is the fastest test for zeros.
    const bool is_hole =
        !block->is_fragment && bytes[0] == '\0' && bytes.starts_with(bytes.substr(1));
    const std::string_view frame = is_hole ? std::string_view() : compressor.compress(bytes);
    const std::string_view stored = is_hole || !frame.empty() ? frame : bytes;
    const uint64_t position = position_;
    const uint32_t checksum = block_checksum(stored);
    ES_CHECK(append(stored));
    for (const Part& part : block->parts) {
      const Extent old = extents_.get(part.extent);
      extents_.put(part.extent,
                   {old.file_bytes, old.chunk_hash, pack_, part.object, position,
                    static_cast<uint32_t>(stored.size()), !frame.empty(), checksum, part.offset});
    }
  }
}

Status PackWriter::append(std::string_view bytes) {
  ES_CHECK(space_.will_write(bytes.size()));
  position_ += bytes.size();
  return pacer_.write(file_, bytes);
}

Result<PackWriter::Finished> PackWriter::finish(const LayerTree& tree) {
  ES_CHECK(flush_fragment());
  blocks_.close({});
  thread_.join();
  ES_CHECK(written_);
  const SquashfsTables end = make_squashfs_tables(tree, extents_, pack_, position_);
  ES_CHECK(tree.memory().status());
  Checksum checksum;
  checksum.add(end.superblock);
  for (const std::string_view piece : end.tables) {
    ScratchMemory::note_access();
    checksum.add(piece);
    ES_CHECK(append(piece));
  }
  if (pwrite(file_, end.superblock.data(), kSuperblockBytes, 0) != kSuperblockBytes)
    return os::os_error("cannot write");
  return Finished{checksum.value(), end.is_exact};
}

}  // namespace es::layers
