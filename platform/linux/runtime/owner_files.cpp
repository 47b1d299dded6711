#include "platform/linux/runtime/owner_files.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/container_files.h"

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
  ES_TRY(const os::FileHandle root, os::open_file("/", O_PATH | O_DIRECTORY));
  for (size_t i = 0; i < kPaths.size(); ++i) {
    ES_TRY(const os::FileHandle file, open_shared(root.get(), kPaths[i]));
    mounts_[i] = os::FileHandle(static_cast<int>(
        syscall(SYS_open_tree, file.get(), "", kOpenTreeClone | AT_EMPTY_PATH | O_CLOEXEC)));
    if (!mounts_[i]) return os::os_error(std::string("cannot share ") + kPaths[i]);
  }
  return {};
}

// The owner controls where its paths lead, and the guest's bind mount has none of the owner's
// restrictions. So the guest may write only to a file that the daemon has made. Any other one, such as
// a config, must be an ordinary file at that very path, which all users may read.
Result<os::FileHandle> OwnerFiles::open_shared(int root, const char* path) {
  os::FileHandle file = os::open_inside(root, path, O_PATH, os::Links::kRefused);
  const bool is_behind_link = !file;
  if (is_behind_link) file = os::open_inside(root, path, O_PATH, os::Links::kFollowed);
  struct stat info{};
  struct statfs mount{};
  if (!file || fstat(file.get(), &info) != 0 || fstatfs(file.get(), &mount) != 0)
    return os::os_error(std::string("cannot share ") + path);
  const bool is_ours = mount.f_type == TMPFS_MAGIC && mount.f_files == kEtcInodeCount;
  const bool is_public = (info.st_mode & (S_ISUID | S_ISGID | S_IROTH)) == S_IROTH;
  if (!S_ISREG(info.st_mode) || (!is_ours && (is_behind_link || !is_public)))
    return invalid(std::string(path) +
                   " of the container that owns the network is a link, or is not readable for all "
                   "users; make it an ordinary file with the mode 0644");
  if (!is_ours || (mount.f_flags & ST_RDONLY) != 0) read_only_paths_.emplace_back(path);
  return file;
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
