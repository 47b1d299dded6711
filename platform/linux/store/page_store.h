#pragma once
// PageStore: the pages of the database, sealed and log-structured
// (docs/internals/formats/store.md). The first page has the number 1.
//
// Writes collect in memory. commit() appends their deltas to the log as one record. The dirty pages
// stay in memory until a checkpoint writes them to their page slots in edge.pages, and begins a new
// epoch with an empty log. Two rules make this safe against a power cut at any moment:
//
// - The first change of a page in an epoch is logged as its whole image. So recovery never reads a
//   page slot that a checkpoint may have torn.
// - A write never shares an aligned unit of the medium with anything that recovery needs.
//
// Call recover() or erase(), and then make_writable(). Use it from one thread at a time, and not
// after a failed write.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "platform/linux/store/commit_log.h"
#include "platform/linux/store/corruption_report.h"
#include "platform/linux/store/geometry.h"
#include "platform/linux/store/superblock.h"

namespace es::store {

class PageStore {
 public:
  // `disk` and `data_key` must outlive it.
  PageStore(Disk& disk, const crypto::Aead& data_key, const Geometry& geometry);

  // Reads the superblock and replays the log; changes neither. If a commit record is corrupt and
  // has no copy, the pages are those before it, but metadata() is still that of the last commit.
  // Errors: kCorrupt if that metadata is lost, too; kIo.
  Status recover(CorruptionReport& corruption);
  // Removes the files, to begin without pages. Errors: kIo.
  Status erase();
  // Makes the recovered state durable, and begins a new epoch. Errors: kIo.
  Status make_writable();
  bool is_writable() const { return epoch_.has_value(); }

  uint32_t page_bytes() const { return summary_.page_bytes; }
  uint32_t page_count() const { return summary_.page_count; }
  // SQLite does not use this many bytes at the end of each page. They read as zeros.
  uint32_t reserved_bytes() const;
  // Pre: 1 <= number <= page_count(). Errors: kCorrupt, kIo.
  Result<std::string> read(uint32_t number);
  // write() and truncate() change only memory. A write beyond the end adds pages of zeros before
  // it.
  void write(uint32_t number, std::string_view page);
  void truncate(uint32_t count);
  // Drops all pages; new ones have the geometry's size. Pre: nothing was written since
  // make_writable().
  void clear();

  // Makes all writes durable, or none. `metadata` is the owner's description of the new content, at
  // most 1 KiB. It is kept apart from the pages, so it survives their loss. Pre: is_writable().
  // Errors: kIo.
  Status commit(std::string metadata);
  const std::string& metadata() const { return summary_.metadata; }

  bool wants_checkpoint() const;
  // Writes the dirty pages to their slots, and empties the log. Pre: is_writable(), and all writes
  // are committed. Errors: kIo.
  Status checkpoint() { return begin_epoch(false); }
  // A final checkpoint, after which the next recover() does not need to read the log. Preconditions
  // and errors are those of checkpoint().
  Status close() { return begin_epoch(true); }

  // The bytes of the last page slot that read() has found corrupt; empty: none.
  const std::string& corrupt_page_slot() const { return corrupt_page_slot_; }
  // True if recover() has dropped the last record, which may never have been complete.
  bool dropped_torn_commit() const { return dropped_torn_commit_; }
  // Where recover() has found an erased sector after the last intact record. Later commits may have
  // been there, or an interrupted write may have left it.
  std::optional<size_t> erased_offset() const { return erased_offset_; }
  // True if recover() has found the log missing or too short. Any number of commits may be lost
  // then.
  bool is_log_truncated() const { return is_log_truncated_; }

 private:
  size_t usable_bytes() const { return page_bytes() - reserved_bytes(); }
  uint64_t page_slot_offset(uint32_t number) const;
  Status replay_log(const NewestSuperblock& newest, CorruptionReport& corruption);
  Status replay(std::string_view body);
  Status write_page_slots(Epoch& epoch);
  Status begin_epoch(bool is_last);

  Disk& disk_;
  const crypto::Aead& data_key_;
  const Geometry geometry_;
  CommitLog log_;
  std::optional<Epoch> epoch_;  // set while commits are allowed
  uint64_t generation_ = 0;
  int intact_superblock_ = 0;
  CommitSummary summary_;
  // The pages that were written in this epoch, without their reserved bytes.
  std::map<uint32_t, std::string> dirty_pages_;
  std::string uncommitted_;  // their deltas since the last commit
  std::string corrupt_page_slot_;
  bool dropped_torn_commit_ = false;
  bool is_log_truncated_ = false;
  bool needs_refill_ = false;  // the log has an erased sector
  std::optional<size_t> erased_offset_;
};

}  // namespace es::store
