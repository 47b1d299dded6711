#include "services/daemon/pressure/nfs_monitor.h"

#include <utility>

#include "core/model/volume.h"

namespace es::daemon {

namespace {

// A server gets a second call, so that a short gap in a link is no problem. Blocks.
bool stays_silent(const volumes::NfsServer& server, const os::Cancellation& cancellation) {
  if (volumes::answers_calls(server.address, cancellation)) return false;
  return cancellation.sleep(seconds(2)).ok() &&
         !volumes::answers_calls(server.address, cancellation);
}

// Even after SIGKILL, a process ends only when the server has its writes, and the next task waits for that.
void follow_nfs_server(const volumes::NfsServer& server, const dns::Resolver& resolver,
                       const os::Cancellation& cancellation) {
  const auto found =
      volumes::locate_nfs_server(server.host, server.address.port, resolver, cancellation);
  if (found.ok())
    static_cast<void>(volumes::redirect_nfs_volumes(server, *found, cancellation).ok());
}

// Returns the servers of the volumes of those tasks that are being stopped. It reads the node's table of
// mounts, because a container that is ending may have none.
std::map<volumes::NfsServer, TaskId> servers_of_stopping_tasks(const LocalWork& work) {
  std::map<volumes::NfsServer, TaskId> servers;
  for (const agent::LocalTask* local : work.running()) {
    if (local->container != agent::ContainerPhase::kStopping) continue;
    std::set<std::string> names(local->volumes.begin(), local->volumes.end());
    for (size_t i = 0; i < local->task.spec->container.mounts.size(); ++i)
      names.insert(anonymous_volume(local->task.id, i));
    if (names.empty()) continue;
    for (const os::MountEntry& mount : os::parse_mountinfo(os::read_mountinfo())) {
      const std::optional<volumes::NfsServer> server = volumes::nfs_server_of(mount);
      const std::string name = mount.mount_point.substr(mount.mount_point.rfind('/') + 1);
      if (server && volumes::is_volume_mount(mount) && names.contains(name))
        servers.emplace(*server, local->task.id);
    }
  }
  return servers;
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
  const Users stopping = servers_of_stopping_tasks(work_);
  Users users = find_users();
  users.insert(stopping.begin(), stopping.end());
  if (users.empty()) return silent_.clear();
  jobs_.start<Users>(
      [this, users, stopping](const loop::Job& job) -> Result<Users> {
        Users silent;
        for (const auto& one : users) {
          if (silent.size() < wire::kMaxSilentNfsServers &&
              stays_silent(one.first, job.cancellation()))
            silent.insert(one);
        }
        for (const auto& [server, task] : silent) {
          if (stopping.contains(server)) follow_nfs_server(server, resolver_, job.cancellation());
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
