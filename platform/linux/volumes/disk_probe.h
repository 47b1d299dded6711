#pragma once
// DiskProbe: finds out, without a write, whether a disk has turned read-only or hangs. For the loop's thread.

#include <string>

#include "core/model/disk_fault.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/block_device.h"

namespace es::volumes {

class DiskProbe {
 public:
  explicit DiskProbe(loop::Post post) : jobs_(std::move(post), 1) {}

  // Call this every 10 s with a regular file on the disk. With an empty `path`, it only watches for
  // the end of a fault. Returns the fault as of the previous call.
  DiskFault poll(const std::string& path);

 private:
  std::string path_;
  std::string counters_file_;
  os::BlockCounters counters_;  // at the previous call
  Instant stalled_since_ = kNever;
  bool is_read_only_ = false;
  loop::Jobs jobs_;  // last: its thread ends first
};

}  // namespace es::volumes
