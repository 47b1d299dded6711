#include "platform/linux/runtime/secret_mounts.h"

#include <sys/mount.h>
#include <unistd.h>

#include "core/model/config_archive.h"
#include "platform/linux/layers/packed_tree.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

namespace {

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
  const std::string directory = task_directory + kSecretsDirectory;
  ES_CHECK(os::make_directories(directory, 0700));
  ES_CHECK(mount_memory(directory));
  for (size_t i = 0; i < files.size(); ++i) {
    const ports::ContainerFile& file = files[i];
    const std::string path = directory + "/" + std::to_string(i);
    if (file.is_archive) {
      ES_CHECK(os::make_directories(path, 0700));
      const Status unpacked = layers::unpack_tree(file.data, path, kMaxMountedArchiveBytes);
      if (unpacked.ok()) continue;
      return prefixed("cannot unpack the files for " + file.path + ": ", unpacked.error());
    }
    ES_TRY(const os::FileHandle written, os::create_file(path, file.data, file.mode));
    if (fchown(written.get(), file.uid, file.gid) != 0)
      return os::os_error("cannot set the owner of " + file.path);
  }
  return {};
}

std::string secret_mount_source(const std::string& task_directory,
                                const std::vector<ports::ContainerFile>& files, size_t index) {
  const std::string path = task_directory + kSecretsDirectory + "/" + std::to_string(index);
  return files[index].is_archive ? path + "/" + kArchiveRoot : path;
}

}  // namespace es::runtime
