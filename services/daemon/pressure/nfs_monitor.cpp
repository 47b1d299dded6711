#include "services/daemon/pressure/nfs_monitor.h"

#include <utility>

namespace es::daemon {

namespace {

// A server gets a second call, so that a short gap in a link is no problem. Blocks.
bool stays_silent(const volumes::NfsServer& server, const os::Cancellation& cancellation) {
  if (volumes::answers_calls(server.address, cancellation)) return false;
  return cancellation.sleep(seconds(2)).ok() &&
         !volumes::answers_calls(server.address, cancellation);
}

}  // namespace

NfsMonitor::Users NfsMonitor::find_users() {
  Users users;
  const std::set<int64_t> skipped = std::exchange(pids_without_nfs_, {});
  for (const agent::LocalTask* local : work_.running()) {
    const int64_t pid = local->status.container.pid;
    if (pid == 0 || local->task.spec->container.mounts.empty()) continue;
    pids_without_nfs_.insert(pid);
    if (skipped.contains(pid)) continue;
    for (const os::MountEntry& mount :
         os::parse_mountinfo(os::read_mountinfo(std::to_string(pid)))) {
      const std::optional<volumes::NfsServer> server = volumes::nfs_server_of(mount);
      // A task that binds the node's root also sees the mounts of volumes that nobody uses.
      if (!server || volumes::is_volume_mount(mount)) continue;
      pids_without_nfs_.erase(pid);
      users.emplace(*server, local->task.id);
    }
  }
  return users;
}

void NfsMonitor::poll() {
  if (jobs_.count() > 0) return;
  const Users users = find_users();
  if (users.empty()) return silent_.clear();
  jobs_.start<Users>(
      [users](const loop::Job& job) -> Result<Users> {
        Users silent;
        for (const auto& one : users) {
          if (silent.size() < wire::kMaxSilentNfsServers &&
              stays_silent(one.first, job.cancellation()))
            silent.insert(one);
        }
        return silent;
      },
      [this](const Result<Users>& silent) {
        if (silent.ok()) silent_ = *silent;
      });
}

void NfsMonitor::add_readings(wire::NodeReadings& readings) const {
  for (const auto& [server, task] : silent_)
    readings.silent_nfs_servers.push_back({server.host, server.address.ip, work_.name_of(task)});
}

}  // namespace es::daemon
