#pragma once
// ChangeTracker: tells which parts of a large file may have changed since a round has read it. A part
// is as it was if it lies at the same place of the disk, and that place was not written
// (docs/internals/design/volumes.md#tracking). For one thread at a time; its functions block.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "platform/linux/mirrors/tree_index.h"
#include "platform/linux/mirrors/write_monitor.h"

namespace es::mirrors {

// Smaller files are read whole, so that small volumes need no WriteMonitor.
constexpr uint64_t kMinTrackedFileBytes = 1 << 20;

// Returns true if the range, which is all data, still lies where `mappings` say. Ask before and after
// a read: fallocate(2) can shift a file's blocks away and back without a write.
bool is_in_place(int file, Extent range, const std::vector<Mapping>& mappings);

class ChangeTracker {
 public:
  struct Changes {
    std::vector<Mapping> mappings;  // all data of the file; space that is only reserved is none
    std::vector<Extent> ranges;     // to read: ascending, and cut at multiples of kBlockBytes
    uint64_t epoch = 0;             // for Entry::epoch
    bool is_tracked = false;        // otherwise, `ranges` is the whole file
  };
  // Writes the file back. `entry` and `layout` have it as it was read last. Returns nothing for a small
  // file, and where its mappings are unknown.
  std::optional<Changes> examine(int file, uint64_t size, const Entry& entry, const Layout& layout);
  // Returns true if the file must be examined, although its ctime is the same.
  bool was_written(const Entry& entry, const Layout& layout) const;

  void begin_round(Duration settling_delay);
  void end_round();
  // Returns true if writes were missed since the last round began.
  bool has_lost_track();
  // From now on, each file is read whole at its next change.
  void forget_writes();
  // After a failure, the entries must be those from before the pass. Returns why the pass has read
  // a large file whole; empty: it has not.
  std::string end_pass(bool has_succeeded);

 private:
  Status open_monitor(int file);
  std::vector<Extent> changed_ranges(const Entry& entry, const Layout& layout,
                                     const std::vector<Mapping>& now, uint64_t size) const;

  std::unique_ptr<WriteMonitor> monitor_;
  uint64_t device_ = 0;
  Status opened_;  // the failure of this pass's attempt
  uint64_t round_epoch_ = 0;
  std::string full_read_reason_;
};

}  // namespace es::mirrors
