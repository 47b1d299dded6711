#include "platform/linux/runtime/secret_mounts.h"

#include <sys/mount.h>
#include <unistd.h>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

namespace {

std::string secrets_directory(const std::string& task_directory) {
  return task_directory + "/files";
}

// Boards often swap to their SD cards. tmpfs can refuse that since Linux 6.4; ramfs never swaps.
Status mount_memory(const std::string& directory) {
  constexpr unsigned long kFlags = MS_NOSUID | MS_NODEV;
  if (mount("tmpfs", directory.c_str(), "tmpfs", kFlags, "mode=0700,noswap") == 0 ||
      mount("ramfs", directory.c_str(), "ramfs", kFlags, "mode=0700") == 0)
    return {};
  return os::os_error("cannot mount a file system for secrets and configs");
}

}  // namespace

Status write_secret_mounts(const std::string& task_directory,
                           const std::vector<ports::ContainerFile>& files) {
  if (files.empty()) return {};
  ES_CHECK(os::make_directories(secrets_directory(task_directory), 0700));
  ES_CHECK(mount_memory(secrets_directory(task_directory)));
  for (size_t i = 0; i < files.size(); ++i) {
    const ports::ContainerFile& file = files[i];
    ES_TRY(const os::FileHandle written,
           os::create_file(secret_mount_source(task_directory, i), file.data, file.mode));
    if (fchown(written.get(), file.uid, file.gid) != 0)
      return os::os_error("cannot set the owner of " + file.path);
  }
  return {};
}

std::string secret_mount_source(const std::string& task_directory, size_t index) {
  return secrets_directory(task_directory) + "/" + std::to_string(index);
}

void remove_secret_mounts(const std::string& task_directory) {
  const std::string directory = secrets_directory(task_directory);
  umount2(directory.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  rmdir(directory.c_str());
}

}  // namespace es::runtime
