#pragma once
// PressureMonitors: connects the monitors of this node's memory and disks.

#include <string>

#include "core/agent/node_volumes.h"
#include "platform/linux/volumes/disk_probe.h"
#include "services/daemon/pressure/memory_monitor.h"
#include "services/daemon/pressure/mount_monitor.h"
#include "services/daemon/pressure/nfs_monitor.h"
#include "services/daemon/pressure/saturation_monitor.h"
#include "services/daemon/pressure/space_monitor.h"
#include "services/daemon/pressure/wear_monitor.h"

namespace es::daemon {

class PressureMonitors {
 public:
  // `cgroups` outlives this object.
  PressureMonitors(const LocalWork::Ports& ports, const loop::Post& post,
                   const cgroup::Tree& cgroups, const std::string& data_dir,
                   const dns::Resolver& resolver, MountMonitor::BundleDirectory bundle_directory);

  // Call this every 10 s.
  void poll_disks();
  // Call this after poll_disks(). Returns `board` with the state of the disk of the volumes.
  BoardDescription with_disk_state(BoardDescription board, const agent::NodeVolumes& volumes);
  // Returns true if the room on the disk of the volumes was low at the last poll_disks().
  bool is_volumes_disk_low() const;
  // Call this before the agent gets the event.
  void container_changed(TaskId task, const ports::ContainerEvent& event);
  void add_readings(wire::NodeReadings& readings);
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

  LocalWork work_;
  MemoryMonitor memory_;
  WearMonitor wear_;
  MountMonitor mounts_;
  NfsMonitor nfs_;
  Disk data_;
  Disk volumes_;
  const std::string volumes_dir_;
  volumes::DiskProbe probe_;
  loop::Timer start_timer_;  // polls the space when a task has started
};

}  // namespace es::daemon
