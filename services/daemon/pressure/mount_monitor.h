#pragma once
// MountMonitor: ends a task whose volume or bind mount is on a disk that has dropped off the bus.
// Such a mount stays dead when the disk returns, and many programs do not exit because of that.
// It also ends one that has started without a disk, when that is mounted
// (docs/internals/design/tasks.md#resources), and one whose share was mounted again. A share is a
// file system of FUSE or of a server.

#include <functional>
#include <map>
#include <set>
#include <string>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/mount_table.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class MountMonitor {
 public:
  // Returns the directory with the config.json of the task's container.
  using BundleDirectory = std::function<std::string(TaskId)>;

  // `work` outlives this object.
  MountMonitor(loop::Loop& loop, const loop::Post& post, const std::string& data_dir,
               BundleDirectory bundle_directory, LocalWork& work);

  // Call this every 10 s. It accesses no share, because that may hang.
  void poll();
  // Call this when the task's container has started or ended.
  void container_changed(TaskId task);
  // Adds an incident for each task that runs without a disk.
  void add_readings(wire::NodeReadings& readings) const;

 private:
  struct Container {
    int64_t pid = 0;
    std::string absent_disk;     // the mount point of a read-only source that lacked its disk
    std::set<uint64_t> devices;  // of its mounts, without `system_devices_`
    uint64_t job = 0;            // that examines its mounts; 0: none

    std::vector<std::string> sources;  // of its bind mounts, and of its volumes with o=bind
    std::map<std::string, uint64_t>
        shares;  // the devices of those that it has, by the host's mount point
    std::set<uint64_t> ignored_shares;  // a new container would not have these either
    std::string lost_share;             // the mount point of one that the host no longer has

    bool has_dead_mount() const;
  };

  void add_containers();
  void read_devices(Container& container) const;
  void examine(TaskId task);
  static std::string find_new_share(Container& container, const std::vector<os::MountEntry>& shares,
                                    bool has_just_started);

  const std::set<uint64_t> system_devices_;  // of `/` and of the data directory
  const BundleDirectory bundle_directory_;
  LocalWork& work_;
  std::map<TaskId, Container> containers_;
  loop::Timer add_timer_;
  loop::Jobs jobs_;
};

}  // namespace es::daemon
