#pragma once
// Measures how much of a disk the directories of volumes and of writable layers take.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "platform/linux/os/cancellation.h"

namespace es::daemon {

struct DirectoryUsage {
  std::string name;     // in its parent
  int64_t bytes = 0;    // of the blocks that its files take
  WallTime changed_at;  // of its newest file
  int64_t inodes = 0;
};

// Returns the usage of PARENT/NAME/`below` for each NAME. It stays on the file
// system of `device`, follows no link, and leaves out what it cannot read. Blocks.
std::vector<DirectoryUsage> usage_by_directory(const std::string& parent, const std::string& below,
                                               uint64_t device,
                                               const os::Cancellation& cancellation);

}  // namespace es::daemon
