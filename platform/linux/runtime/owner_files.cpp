#include "platform/linux/runtime/owner_files.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

// These are from <linux/mount.h>, which conflicts with <sys/mount.h>.
constexpr unsigned kOpenTreeClone = 1;
constexpr unsigned kMoveMountFromEmptyPath = 4;

// Once a container runs, its files are mounted only in its own namespace, and the kernel copies a mount
// only for a thread inside. That thread loses its root directory, so it must run no other job. The
// loop can wait for it, because the kernel keeps the paths of mount points in memory.
Result<OwnerFiles> OwnerFiles::open(const os::FileHandle& namespaces) {
  OwnerFiles files;
  loop::Jobs thread({}, 1);
  ES_CHECK(thread.run_and_wait([&] { return files.enter_and_open(namespaces); }));
  return files;
}

Status OwnerFiles::enter_and_open(const os::FileHandle& namespaces) {
  for (const char* name : {"uts", "mnt"}) {
    const os::FileHandle one(openat(namespaces.get(), name, O_RDONLY | O_CLOEXEC));
    if (!one || unshare(CLONE_FS) != 0 || setns(one.get(), 0) != 0)
      return os::os_error("cannot enter the container that owns the network");
  }
  utsname names{};
  uname(&names);
  hostname_ = names.nodename;
  for (size_t i = 0; i < kPaths.size(); ++i) {
    mounts_[i] = os::FileHandle(
        static_cast<int>(syscall(SYS_open_tree, AT_FDCWD, kPaths[i], kOpenTreeClone | O_CLOEXEC)));
    if (!mounts_[i]) return os::os_error(std::string("cannot share ") + kPaths[i]);
  }
  return {};
}

Status OwnerFiles::mount_in(const std::string& task_directory) const {
  for (size_t i = 0; i < kPaths.size(); ++i) {
    const std::string target = task_directory + kPaths[i];
    if (syscall(SYS_move_mount, mounts_[i].get(), "", AT_FDCWD, target.c_str(),
                kMoveMountFromEmptyPath) != 0)
      return os::os_error(std::string("cannot share ") + kPaths[i]);
  }
  return {};
}

}  // namespace es::runtime
