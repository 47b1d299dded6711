#include "platform/linux/store/superblock.h"

#include <algorithm>
#include <optional>

#include "core/wire/codec.h"

namespace es::store {

namespace {

constexpr std::string_view kSuperblockAssociatedData = "superblock";
// Part of the format. Must hold a summary with the largest metadata.
constexpr uint32_t kSuperblockBytes = 4 << 10;

uint64_t offset_of_copy(int copy) { return copy == 0 ? 0 : kMaxAlignmentBytes; }

}  // namespace

Result<NewestSuperblock> read_superblock(Disk& disk, const crypto::Aead& data_key) {
  ES_TRY(const bool is_present, disk.exists(kPagesFile));
  if (!is_present) return corrupt("edge.pages is gone");
  std::optional<NewestSuperblock> newest;
  Status readable;
  for (const int copy : {0, 1}) {
    const auto block = disk.read(kPagesFile, offset_of_copy(copy), kSuperblockBytes);
    if (!block.ok()) {
      readable = block.error();
      continue;
    }
    const auto plain = Epoch::open_block(data_key, *block, kSuperblockAssociatedData);
    if (!plain.ok()) continue;
    ES_TRY(Superblock superblock, wire::decode<Superblock>(*plain));
    if (!newest || superblock.generation > newest->superblock.generation)
      newest = {std::move(superblock), block->substr(0, Epoch::kIdBytes), copy};
  }
  if (newest) return *std::move(newest);
  ES_CHECK(readable);
  return corrupt("both superblocks of edge.pages are damaged, or were written with another key");
}

Status write_superblock(Disk& disk, Epoch& epoch, const Superblock& superblock, int intact_copy) {
  const std::string block =
      epoch.seal_block(wire::encode(superblock), kSuperblockAssociatedData,
                       std::max(kSuperblockBytes, superblock.alignment_bytes));
  for (const int copy : {1 - intact_copy, intact_copy}) {
    ES_CHECK(disk.write(kPagesFile, offset_of_copy(copy), block));
    ES_CHECK(disk.sync(kPagesFile));
  }
  return {};
}

}  // namespace es::store
