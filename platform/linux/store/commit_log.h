#pragma once
// CommitLog: the file edge.log, with one sealed record for each commit of the current epoch. A
// record is one write and one sync. It begins and ends at the alignment, so an interrupted write
// cannot harm an earlier record. The file is filled in advance, so the sync has no metadata to
// write.
//
// The medium writes the padding anyway. So as far as there is space, it holds copies of the
// previous record, of the record itself, and of its header. Small records therefore survive
// corruption, even the loss of their block.
//
// Record n + 1 is written only after record n is durable. So any trace of n + 1 proves that a bad
// record n was corrupted later. Without one, n may have been torn before it was acknowledged
// (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018, §3.3).

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "platform/linux/store/corruption_report.h"
#include "platform/linux/store/disk.h"
#include "platform/linux/store/epoch.h"

namespace es::store {

constexpr const char* kLogFile = "edge.log";
// Fills unused space. It must differ from erased flash, which reads as 0x00 or 0xff.
constexpr char kUnusedByte = 0x5a;

struct ScannedLog {
  std::map<uint64_t, std::string> bodies;  // of the intact records, by number; the first is 1
  uint64_t newest_header = 0;              // the highest number in an intact header
  uint64_t first_from_copy = 0;  // the first record of which only a copy is intact; 0: none
  size_t end_offset = 0;         // after the intact record that is last in the file
};

// Reads the first `file_bytes` of the log, in units of `unit_bytes`. An interrupted write may leave
// a unit that the medium cannot read. If the disk works otherwise, one such unit is returned as
// unused and reported in `corruption`. Errors: kIo.
Result<std::string> read_log(Disk& disk, size_t file_bytes, size_t unit_bytes,
                             CorruptionReport& corruption);

// Finds the records of `epoch` anywhere in `bytes`, so damage does not hide the ones after it.
ScannedLog scan_log(std::string_view bytes, const Epoch& epoch, uint32_t alignment_bytes);

// Returns the offset of the first sector of 512 bytes, at or after `from`, that has only ones or
// only zeros.
std::optional<size_t> find_erased_sector(std::string_view bytes, size_t from);

// Errors of all methods: kIo.
class CommitLog {
 public:
  // A new file is small, because most nodes write little and should start quickly. It doubles each
  // time it fills up, until it has `max_bytes`, unless the disk is nearly full. Must be a multiple
  // of every alignment.
  static constexpr uint64_t kMinBytes = 128 << 10;

  // Pre: `max_bytes` is a multiple of kMinBytes.
  CommitLog(Disk& disk, uint32_t alignment_bytes, uint64_t max_bytes)
      : disk_(&disk), alignment_bytes_(alignment_bytes), max_bytes_(max_bytes) {}

  // The record is durable when this returns. One that is larger than the rest of the file extends
  // the file until the next restart().
  Status append(Epoch& epoch, std::string body);
  // True if the next record may not fit: about a sixteenth of the file, or less, is left.
  bool is_full() const { return end_ > capacity_bytes_ - capacity_bytes_ / 16 - alignment_bytes_; }

  // Prepares the file for the next epoch, and keeps the records. Returns the size that it will
  // have.
  Result<uint64_t> reserve();
  // Begins at the start of the file again. Pre: reserve(); the records are no longer needed.
  Status restart();
  // Marks the whole file as unused. Pre: nothing was appended since restart().
  Status refill();

 private:
  Disk* disk_;
  uint32_t alignment_bytes_;
  uint64_t max_bytes_;
  uint64_t capacity_bytes_ = kMinBytes;
  uint64_t end_ = 0;
  uint64_t record_count_ = 0;
  std::string previous_record_;  // empty if it is too large for any padding
};

}  // namespace es::store
