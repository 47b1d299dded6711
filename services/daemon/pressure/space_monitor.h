#pragma once
// SpaceMonitor: finds out what fills a disk, and ends a task whose writable layer does, before the
// volumes of others run out (docs/internals/design/tasks.md#resources). It reads directories only
// while the free space is low and falling. Old images go before any task does.

#include <optional>
#include <string>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/pressure/disk_usage.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class SpaceMonitor {
 public:
  // It watches the file system of `directory`, which is `data_dir` or the directory of the volumes.
  // `loop` and `work` outlive it.
  SpaceMonitor(loop::Loop& loop, const loop::Post& post, std::string directory,
               std::string data_dir, LocalWork& work);

  // Call this every 10 s. If the disk could fill up sooner, the monitor also calls it by itself.
  void poll();
  // Returns nothing if the file system does not report its size.
  std::optional<wire::DiskReadings> readings() const;
  // Returns st_dev of the directory; 0 if that is missing.
  uint64_t device() const;

 private:
  using Usage = std::vector<DirectoryUsage>;

  void scan_layers();
  void layers_scanned(Usage layers);
  void scan_volumes();

  const std::string directory_;
  const std::string data_dir_;
  LocalWork& work_;
  std::optional<DiskSpace> scanned_at_;  // the space at the last scan
  DirectoryUsage largest_layer_;         // its name is that of the task
  DirectoryUsage largest_volume_;
  // The two scans are separate, because one of volumes can take minutes. 0: it does not run.
  uint64_t layers_job_ = 0;
  uint64_t volumes_job_ = 0;
  // Shared with the callback of the removal, which may outlive the monitor.
  std::shared_ptr<bool> is_removing_image_ = std::make_shared<bool>();
  loop::Timer timer_;
  loop::Timer rescan_timer_;  // after an eviction, whose space may be used up again before a poll
  loop::Jobs jobs_;
};

}  // namespace es::daemon
