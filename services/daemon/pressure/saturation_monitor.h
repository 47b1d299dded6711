#pragma once
// SaturationMonitor: notices that a disk is busy all the time, and which task writes most meanwhile.

#include <map>
#include <optional>
#include <string>

#include "platform/linux/cgroup/tree.h"
#include "platform/linux/os/block_device.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class SaturationMonitor {
 public:
  // It watches the device below `directory`. The references outlive it.
  SaturationMonitor(loop::Loop& loop, std::string directory, const cgroup::Tree& cgroups,
                    const LocalWork& work)
      : loop_(loop), directory_(std::move(directory)), cgroups_(cgroups), work_(work) {}

  // Call this every 10 s. `device`: st_dev of the directory, which changes with a mount.
  void poll(uint64_t device);
  void add_readings(wire::DiskReadings& disk) const;

 private:
  std::map<TaskId, int64_t> written_bytes() const;

  loop::Loop& loop_;
  const std::string directory_;
  const cgroup::Tree& cgroups_;
  const LocalWork& work_;
  uint64_t device_ = 0;
  std::string counters_file_;
  std::optional<os::BlockCounters> counters_;  // at the last poll
  Instant polled_at_;
  Instant saturated_since_ = kNever;
  // By each task, when the saturation was noticed.
  std::map<TaskId, int64_t> written_before_bytes_;
};

}  // namespace es::daemon
