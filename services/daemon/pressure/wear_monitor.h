#pragma once
// WearMonitor: counts, in memory, what is written to the board's SD card and eMMC, and by which task.

#include <map>
#include <string>
#include <vector>

#include "core/agent/write_history.h"
#include "platform/linux/cgroup/tree.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class WearMonitor {
 public:
  // The references outlive it.
  WearMonitor(loop::Loop& loop, const cgroup::Tree& cgroups, const LocalWork& work)
      : loop_(loop), cgroups_(cgroups), work_(work) {}

  // Call this every 10 s.
  void poll();
  // The container of the task has started or ended.
  void container_changed(TaskId task);
  // Returns what the task's container has written to all disks. Unlike the kernel's estimate, it
  // never falls, which Prometheus would take for a restart.
  int64_t written_bytes(TaskId task);
  void add_readings(wire::NodeReadings& readings) const;

 private:
  struct WatchedCard {
    std::string device;  // "mmcblk0"
    agent::WriteHistory history;
    // The counters of the device and of the tasks, as far as `history` has them.
    int64_t counted_bytes = 0;
    std::map<TaskId, int64_t> task_bytes = {};
  };

  void find_cards();
  // Returns what each task has written to the card since the previous call.
  agent::WriteHistory::BytesByTask take_task_writes(WatchedCard& card) const;

  loop::Loop& loop_;
  const cgroup::Tree& cgroups_;
  const LocalWork& work_;
  bool has_searched_ = false;  // the agent does not exist yet when this object is made
  std::vector<WatchedCard> cards_;
  std::map<TaskId, int64_t> reported_bytes_;  // the last results of written_bytes()
};

}  // namespace es::daemon
