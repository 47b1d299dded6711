#pragma once
// NfsMonitor: probes the NFS servers of the running tasks, which would otherwise hang without a sign.
// It looks for a silent server at a new address only for a task that is being stopped.

#include <map>
#include <set>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/volumes/nfs_server.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class NfsMonitor {
 public:
  // `work` outlives this object.
  NfsMonitor(const loop::Post& post, dns::Resolver resolver, const LocalWork& work)
      : resolver_(std::move(resolver)), work_(work), jobs_(post, 1) {}

  // Call this every 10 s.
  void poll();
  void add_readings(wire::NodeReadings& readings) const;

 private:
  using Users = std::map<volumes::NfsServer, TaskId>;  // one task for each server

  Users find_users();

  const dns::Resolver resolver_;
  const LocalWork& work_;
  std::set<int64_t> pids_without_nfs_;  // of containers; their mounts are not read again
  Users silent_;
  loop::Jobs jobs_;
};

}  // namespace es::daemon
