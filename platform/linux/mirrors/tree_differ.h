#pragma once
// TreeDiffer: finds the changes that turn a copy into a tree as it is now, and keeps the index of
// the copy up to date. Tasks may write meanwhile; the next round finds what this one has missed.

#include "platform/linux/mirrors/file_differ.h"
#include "platform/linux/mirrors/tree_scan.h"

namespace es::mirrors {

// A file that has changed so recently may change again without getting another ctime, so it is read
// again in the next round. Must exceed the resolution of any file system's times, and the time that
// a page fault takes.
constexpr Duration kSettlingDelay = seconds(2);
// While its disk has requests in flight, a file needs this many settling delays: one minute.
constexpr int kBusyDiskDelays = 30;

class TreeDiffer {
 public:
  // All references outlive this object. Without a sink, it only fills the index.
  TreeDiffer(const layers::RootedDir& root, TreeIndex& index, RecordSink sink,
             const os::Cancellation& cancellation, Duration settling_delay = kSettlingDelay);

  // `is_last`: nothing writes, so it does not prepare files for being skipped next time. Errors:
  // kTimeout after `deadline`; kIo; kLimit; kPrecondition if cancelled; those of the sink. The index
  // is useless after an error, unless it still has a generation.
  Result<RoundResult> run(bool is_last, Instant deadline = kNever);
  // Makes the scan of the next round in advance. It is valid until that round. Errors: as for run().
  Result<const Scan*> prepare(ScanOptions options = {});

  // Called with the scan of each round, before any change is emitted. An error ends the round.
  std::function<Status(const Scan&)> check_scan;
  // Must put the blocks of a file with Entry::is_assumed into the index, and clear that mark.
  std::function<Status(const std::string& path)> fetch_blocks;
  // Without a sink: returns true for a regular file that is not to be read, and gets that mark.
  std::function<bool(const Entry&)> assumes;

  bool renames_directories = false;  // the sink takes a Record::kRename of a directory

  bool is_last() const { return is_last_; }
  // Returns true if the next round must walk the tree or read large files whole, although the last one
  // may not have.
  bool has_lost_track() const;

 private:
  class Round;

  const layers::RootedDir& root_;
  TreeIndex& index_;
  const RecordSink sink_;
  const os::Cancellation& cancellation_;
  const Duration settling_delay_;
  std::optional<Scan> prepared_;
  bool needs_walk_ = true;  // as the scan has left TreeIndex::needs_walk
  bool is_last_ = false;
};

}  // namespace es::mirrors
