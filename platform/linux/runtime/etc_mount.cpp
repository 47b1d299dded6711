#include "platform/linux/runtime/etc_mount.h"

#include <sys/mount.h>
#include <unistd.h>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

Status mount_etc(const std::string& task_directory) {
  const std::string directory = task_directory + "/etc";
  ES_CHECK(os::make_directories(directory, 0700));
  // The number of inodes also limits the memory for extended attributes.
  if (mount("tmpfs", directory.c_str(), "tmpfs", 0, "mode=0700,size=4m,nr_inodes=16") == 0)
    return {};
  return os::os_error("cannot mount a file system for /etc/hosts");
}

void unmount_etc(const std::string& task_directory) {
  const std::string directory = task_directory + "/etc";
  umount2(directory.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  rmdir(directory.c_str());
}

}  // namespace es::runtime
