#include "platform/linux/runtime/host_cleanup.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>

#include <climits>
#include <cstdlib>

#include "platform/linux/cgroup/tree.h"
#include "platform/linux/dataplane/task_network.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/shutdown.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

namespace {

Status remove_task_networks(const RuntimeOptions& options) {
  const std::string directory = networks_directory(options);
  loop::Loop loop;
  dataplane::TaskNetwork network(
      loop, directory, [](TaskId) { return std::string(); }, options.log,
      os::exists("/proc/sys/net/ipv6"));
  for (const TaskId task : tasks_in(directory)) network.remove(task);
  network.keep_journal(false);
  return network.update({}, {}, wire::NetworkStateScope::kComplete);
}

// The user may have mounted disks below the data directory, which must stay.
bool is_mount_for_tasks(const os::MountEntry& entry, const std::string& data_directory) {
  const std::string& path = entry.mount_point;
  if (!path.starts_with(data_directory + "/")) return false;
  if (entry.type == "overlay") return path.ends_with("/rootfs");
  if (entry.type == "tmpfs") return path.ends_with("/_data");
  return path.starts_with(data_directory + "/volumes/.nfs/");
}

Status unmount_roots_and_volumes(const std::string& data_directory) {
  char resolved[PATH_MAX];
  if (realpath(data_directory.c_str(), resolved) == nullptr) return {};
  for (const os::MountEntry& entry : os::parse_mountinfo(os::read_mountinfo())) {
    if (!is_mount_for_tasks(entry, resolved)) continue;
    // With propagation, the table can have a mount twice.
    if (umount2(entry.mount_point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0 && errno != EINVAL)
      return os::os_error("cannot unmount " + entry.mount_point);
  }
  return {};
}

}  // namespace

Status clean_up_host(const RuntimeOptions& options, const std::string& data_directory) {
  const std::string lock_path = options.run_directory + kDaemonLockFile;
  if (!os::exists(lock_path)) return {};
  ES_TRY(const os::FileHandle lock, os::open_file(lock_path, O_RDONLY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return conflict("cannot remove the rules and mounts of a daemon that runs; stop it first");
  ES_CHECK(stop_containers(options));
  const cgroup::Tree cgroups(cgroup::detect(), options.cgroup_parent);
  for (const TaskId task : tasks_in(tasks_directory(options))) {
    const TaskDirectory directory(options, task);
    directory.unmount();
    static_cast<void>(cgroups.remove(directory.name()).ok());  // an empty one does no harm
  }
  ES_CHECK(remove_task_networks(options));
  return unmount_roots_and_volumes(data_directory);
}

}  // namespace es::runtime
