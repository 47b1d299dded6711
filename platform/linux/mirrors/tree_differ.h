#pragma once
// TreeDiffer: finds the changes that turn a copy into a tree as it is now, and keeps the index of
// the copy up to date. Tasks may write meanwhile; the next round finds what this one has missed.

#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/tree_reader.h"

namespace es::mirrors {

// A file that has changed so recently may change again without getting another ctime, so it is read
// again in the next round. Must exceed the resolution of any file system's times, and the time that
// a page fault takes.
constexpr Duration kSettlingDelay = seconds(2);

class TreeDiffer {
 public:
  // All references outlive this object. Without a sink, it only fills the index.
  TreeDiffer(const layers::RootedDir& root, TreeIndex& index, RecordSink sink,
             const os::Cancellation& cancellation, Duration settling_delay = kSettlingDelay);

  struct Round {
    bool has_changes = false;
    bool is_whole = true;  // no file vanished or shrank while it was read
    Duration paused = {};  // to leave the disk to the tasks
  };
  // `is_last`: nothing writes, so it does not prepare files for being skipped next time. Errors:
  // kTimeout after `deadline`; kIo; kLimit; kPrecondition if cancelled; those of the sink. The index
  // is useless after an error, unless it still has a generation.
  Result<Round> run(bool is_last, Instant deadline = kNever);
  // Called with the scan of each round, before any change is emitted. An error ends the round.
  std::function<Status(const Entries& found)> check_scan;
  bool is_last() const { return is_last_; }
  // Returns true if the next round must read large files whole, although the last one has not.
  bool has_lost_track() const { return index_.tracker->has_lost_track(); }

 private:
  Status emit(Record record);
  Status check_time() const;
  void touch_parent(const std::string& path);
  bool has_room_for(const std::string& path) const;
  Status rename_moved(const Entries& found);
  Status remove_stale(const Entries& found);
  Result<Entries::iterator> remove(Entries::iterator entry);
  Status update(const std::string& path, const Entry& found);
  Result<Entry*> create(const std::string& path, const Entry& found);
  Status update_content(const std::string& path, int file, uint64_t size, Entry& entry,
                        bool is_at_rest);
  struct FileDiff;
  Status emit(FileDiff& diff, Record record);
  Status read_range(FileDiff& diff, Extent range);
  Status read_data(FileDiff& diff, uint64_t end);
  Status keep_blocks(FileDiff& diff, uint64_t end);
  Status compare(FileDiff& diff, uint64_t offset, std::string_view bytes);
  Status skip_hole(FileDiff& diff, uint64_t end);

  const layers::RootedDir& root_;
  TreeIndex& index_;
  const RecordSink sink_;
  const os::Cancellation& cancellation_;
  const Duration settling_delay_;
  std::string buffer_;
  // Of the current round.
  IndexBudget budget_;
  Round round_;
  uint64_t read_bytes_ = 0;
  bool is_last_ = false;
  Instant deadline_ = kNever;
};

}  // namespace es::mirrors
