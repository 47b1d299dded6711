#pragma once
// PressureMonitors: connects the monitors of this node's memory and disks, and weighs its tasks.

#include <string>

#include "core/agent/node_volumes.h"
#include "platform/linux/volumes/disk_probe.h"
#include "services/daemon/pressure/memory_monitor.h"
#include "services/daemon/pressure/mount_monitor.h"
#include "services/daemon/pressure/nfs_monitor.h"
#include "services/daemon/pressure/peak_monitor.h"
#include "services/daemon/pressure/saturation_monitor.h"
#include "services/daemon/pressure/space_monitor.h"
#include "services/daemon/pressure/wear_monitor.h"

namespace es::daemon {

class PressureMonitors {
 public:
  // `runtime` outlives this object.
  PressureMonitors(const LocalWork::Ports& ports, const loop::Post& post,
                   runtime::ContainerRuntime& runtime, const std::string& data_dir);

  // Call this every 10 s.
  void poll();
  // Call this after poll(). Returns `board` with the state of the disk of the volumes.
  BoardDescription with_disk_state(BoardDescription board, const agent::NodeVolumes& volumes);
  // Returns true if the room on the disk of the volumes was low at the last poll().
  bool is_volumes_disk_low() const;
  // Call this before the agent gets the event.
  void container_changed(TaskId task, const ports::ContainerEvent& event);
  void add_readings(wire::NodeReadings& readings);
  std::vector<wire::TaskPeak> task_peaks() { return peaks_.peaks(); }
  // See WearMonitor::written_bytes().
  int64_t written_bytes(TaskId task) { return wear_.written_bytes(task); }

 private:
  struct Disk {
    SpaceMonitor space;
    SaturationMonitor saturation;

    void poll();
    std::optional<wire::DiskReadings> readings() const;
  };

  bool has_volumes_disk() const;
  void share_cpu();

  cgroup::Tree& cgroups_;
  LocalWork work_;
  MemoryMonitor memory_;
  PeakMonitor peaks_;
  WearMonitor wear_;
  MountMonitor mounts_;
  NfsMonitor nfs_;
  Disk data_;
  Disk volumes_;
  const std::string volumes_dir_;
  volumes::DiskProbe probe_;
  loop::Timer start_timer_;   // polls the space when a task has started
  loop::Timer weight_timer_;  // fires once the agent knows of a change
};

}  // namespace es::daemon
