#pragma once
// Superblock: describes the pages in edge.pages, and names the epoch of the records that continue
// them. There are two copies. A checkpoint writes and syncs one after the other, so a power cut
// leaves at least one. No record is written before both are durable, so corruption of either one is
// harmless: the store never falls back to an epoch whose records are overwritten.

#include <cstdint>
#include <string>

#include "platform/linux/store/disk.h"
#include "platform/linux/store/epoch.h"

namespace es::store {

constexpr const char* kPagesFile = "edge.pages";
// The largest unit that a write may destroy. Each copy has one for itself; the pages follow them.
constexpr uint32_t kMaxAlignmentBytes = 16 << 10;
constexpr uint64_t kFirstPageOffset = 2 * kMaxAlignmentBytes;

// What each commit contains besides its pages. A checkpoint copies it into the superblock.
struct CommitSummary {
  uint32_t page_bytes = 0;
  uint32_t page_count = 0;
  std::string metadata;  // PageStore::commit()
  Wear wear;

  static constexpr auto kFields = field_list(field(1, "PageBytes", &CommitSummary::page_bytes),
                                             field(2, "PageCount", &CommitSummary::page_count),
                                             field(3, "Note", &CommitSummary::metadata),
                                             field(4, "Wear", &CommitSummary::wear));
};

struct Superblock {
  uint64_t generation = 0;  // counts checkpoints
  CommitSummary summary;
  uint32_t alignment_bytes = 0;  // of this epoch's records
  uint64_t log_bytes = 0;        // the log has at least this size; 0: the epoch has no records
  // The log's unused bytes are kUnusedByte. A program to which a failed trial returns refuses a
  // store without this mark.
  bool is_log_patterned = false;

  static constexpr auto kFields = field_list(
      field(1, "Generation", &Superblock::generation), field(2, "Summary", &Superblock::summary),
      field(3, "AlignmentBytes", &Superblock::alignment_bytes),
      field(4, "LogBytes", &Superblock::log_bytes),
      field(5, "LogPatterned", &Superblock::is_log_patterned));
};

struct NewestSuperblock {
  Superblock superblock;
  std::string epoch_id;
  int copy = 0;  // 0 or 1; the other one may be older or damaged
};

// Either copy is enough, also if the other one is unreadable. Errors: kCorrupt if both are damaged,
// kIo.
Result<NewestSuperblock> read_superblock(Disk& disk, const crypto::Aead& data_key);

// Both copies are durable when this returns. `intact_copy` is overwritten last. Errors: kIo.
Status write_superblock(Disk& disk, Epoch& epoch, const Superblock& superblock, int intact_copy);

}  // namespace es::store
