#include "platform/linux/layers/pack.h"

#include <fcntl.h>
#include <zstd.h>

#include <cinttypes>
#include <cstdio>

#include "platform/linux/layers/checksum.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

constexpr size_t kMaxOpenPacks = 32;

}  // namespace

Error damaged_pack(PackId pack) {
  return corrupt("the file packs/" + pack_name(pack) + " of a layer is damaged or missing");
}

std::string pack_name(PackId pack) {
  char name[9];
  std::snprintf(name, sizeof name, "%08" PRIx32, pack);
  return name;
}

Status ExtentTable::status() const {
  const std::lock_guard lock(mutex_);
  return memory_.status();
}

uint32_t ExtentTable::size() const {
  const std::lock_guard lock(mutex_);
  return static_cast<uint32_t>(extents_.size());
}

Extent ExtentTable::get(uint32_t number) const {
  ScratchMemory::note_access();
  const std::lock_guard lock(mutex_);
  return number < extents_.size() ? extents_[number] : Extent();
}

void ExtentTable::put(uint32_t number, const Extent& extent) {
  ScratchMemory::note_access();
  const std::lock_guard lock(mutex_);
  if (number == extents_.size()) extents_.emplace_back();
  extents_.at(number) = extent;
}

void PackReader::FreeContext::operator()(ZSTD_DCtx_s* context) const { ZSTD_freeDCtx(context); }

Result<int> PackReader::open(PackId pack) {
  if (const auto found = files_.find(pack); found != files_.end()) return found->second.get();
  if (files_.size() == kMaxOpenPacks) files_.clear();
  const std::string path = directory_ + "/" + pack_name(pack);
  os::FileHandle file(::open(path.c_str(), O_RDONLY | O_NOATIME | O_CLOEXEC));
  if (!file) return errno == ENOENT ? damaged_pack(pack) : os::os_error("cannot open " + path);
  return (files_[pack] = std::move(file)).get();
}

Result<std::string_view> PackReader::read_stored(const Extent& extent) {
  if (extent.position == 0) return unavailable("this part of the layer is not written yet");
  if (extent.stored_bytes > kPackBlockBytes) return damaged_pack(extent.pack);
  ES_TRY(const int file, open(extent.pack));
  stored_.resize(extent.stored_bytes);
  if (pread(file, stored_.data(), stored_.size(), static_cast<off_t>(extent.position)) !=
          static_cast<ssize_t>(stored_.size()) ||
      block_checksum(stored_) != extent.checksum)
    return damaged_pack(extent.pack);
  return std::string_view(stored_);
}

Result<std::string_view> PackReader::read(const Extent& extent, size_t size) {
  // A block of zeros has the position of the next block.
  const uint64_t position = extent.stored_bytes == 0 ? 0 : extent.position;
  auto block = std::ranges::find_if(blocks_, [&](const Block& one) {
    return one.pack == extent.pack && one.position == position && !one.bytes.empty();
  });
  if (block == blocks_.end() || extent.position == 0) {
    ES_TRY(const std::string_view stored, read_stored(extent));
    block = std::prev(blocks_.end());
    block->pack = extent.pack;
    block->position = position;
    if (extent.is_compressed)
      decompress(stored, block->bytes);
    else if (stored.empty())
      block->bytes.assign(kPackBlockBytes, '\0');
    else
      block->bytes = stored;
  }
  std::rotate(blocks_.begin(), block, std::next(block));
  const std::string_view bytes = blocks_.front().bytes;
  if (uint64_t{extent.offset} + size > bytes.size()) return damaged_pack(extent.pack);
  return bytes.substr(extent.offset, size);
}

// Leaves `bytes` empty after an error.
void PackReader::decompress(std::string_view stored, std::string& bytes) {
  if (!context_) context_.reset(ZSTD_createDCtx());
  ES_ASSERT(context_ != nullptr);
  bytes.resize(kPackBlockBytes);
  const size_t size =
      ZSTD_decompressDCtx(context_.get(), bytes.data(), bytes.size(), stored.data(), stored.size());
  bytes.resize(ZSTD_isError(size) ? 0 : size);
}

Result<uint64_t> PackReader::checksum_of_tables(PackId pack) {
  ES_TRY(const int file, open(pack));
  Checksum checksum;
  const auto add = [&](uint64_t position, size_t size) {
    stored_.resize(size);
    const ssize_t got = pread(file, stored_.data(), size, static_cast<off_t>(position));
    if (got > 0) checksum.add({stored_.data(), static_cast<size_t>(got)});
    return got == static_cast<ssize_t>(size);
  };
  add(0, kSuperblockBytes);
  for (uint64_t at = position_of_tables(file); add(at, kPackBlockBytes);) at += kPackBlockBytes;
  return checksum.value();
}

void PackReader::drop_cache(PackId pack) {
  if (const auto file = open(pack); file.ok()) posix_fadvise(*file, 0, 0, POSIX_FADV_DONTNEED);
}

uint64_t position_of_tables(int pack_file) {
  constexpr off_t kInodeTableField = 64;  // in the superblock; little-endian, like all our boards
  uint64_t position = 0;
  return pread(pack_file, &position, sizeof position, kInodeTableField) == sizeof position
             ? position
             : 0;
}

}  // namespace es::layers
