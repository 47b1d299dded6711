#pragma once
// The first step of a round: finds the files that may differ from an index. It walks the tree, or
// examines only what FileEvents suspects. It blocks.

#include "platform/linux/mirrors/open_files.h"
#include "platform/linux/mirrors/tree_index.h"
#include "platform/linux/mirrors/tree_reader.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

struct Scan {
  explicit Scan(const std::shared_ptr<Spill>& spill) : found(spill), gone(spill) {}

  // The files that are new or may have changed, without attributes and blocks. Of several names of a
  // file, all but the first are hard links.
  Entries found;
  PagedTexts gone;  // the paths that only the index has
  bool is_walk = true;
  // The room that a copy needs beyond what the index has.
  uint64_t new_bytes = 0;
  uint64_t new_files = 0;
  // Set if all files that were open for writing at this time are in TreeIndex::open_paths.
  std::optional<WallTime> searched_at;
  OpenInodes open_inodes;  // for TreeIndex::still_paths

  // Returns the file as the scan has seen it. Pre: `index` is as the scan has left it.
  std::optional<Entry> at(const std::string& path, const TreeIndex& index) const;
};

struct ScanOptions {
  bool is_last = false;  // nothing writes, and the time is short
  Instant deadline = kNever;
};

// Describes TreeIndex::missed_path for a user.
std::string missed_event_text(const std::string& path);

// Errors: kIo; kLimit; kTimeout after the deadline; kPrecondition if cancelled.
Result<Scan> scan_tree(const layers::RootedDir& root, TreeIndex& index, ScanOptions options,
                       const os::Cancellation& cancellation);

}  // namespace es::mirrors
