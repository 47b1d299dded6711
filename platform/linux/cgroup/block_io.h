#pragma once
// The two sources for what a task has read from disks and written to them
// (docs/internals/design/volumes.md#wear). In both functions, `disk` is the kernel's name of a
// whole disk, such as "mmcblk0"; empty: all.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace es::cgroup {

struct BlockIo {
  int64_t read_bytes = 0;
  int64_t written_bytes = 0;
};

// Adds up the text of a cgroup's io.stat. `sysfs` is the mount point of that file system.
BlockIo sum_io_stat(std::string_view text, const std::string& disk,
                    const std::string& sysfs = "/sys");

// Returns an estimate from the counters of a container's processes, which include the children that
// they have waited for. It falls if another process ends. The counters name no disk, so they do not
// count for `disk` if the container mounts another one.
BlockIo sum_process_io(const std::vector<int>& processes, const std::string& disk);

}  // namespace es::cgroup
