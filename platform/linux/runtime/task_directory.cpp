#include "platform/linux/runtime/task_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/runtime/log_files.h"
#include "platform/linux/runtime/secret_mounts.h"

namespace es::runtime {

namespace {

constexpr size_t kMaxDirectories = 4096;  // bounds the work of adoption and log pruning

}  // namespace

std::string runtime_state_directory(const RuntimeOptions& options) {
  return options.run_directory + "/engine";
}
std::string tasks_directory(const RuntimeOptions& options) {
  return options.run_directory + "/tasks";
}
std::string networks_directory(const RuntimeOptions& options) {
  return options.run_directory + "/networks";
}

std::string logs_directory(const RuntimeOptions& options) {
  return options.run_directory + "/logs";
}

std::vector<TaskId> tasks_in(const std::string& directory) {
  std::vector<TaskId> tasks;
  os::DirectoryReader names(directory);
  while (const dirent* entry = names.next()) {
    if (const auto task = TaskId::parse(entry->d_name); task && tasks.size() < kMaxDirectories)
      tasks.push_back(*task);
  }
  std::sort(tasks.begin(), tasks.end());
  return tasks;
}

TaskDirectory::TaskDirectory(const RuntimeOptions& options, TaskId task)
    : name_(task.to_string()),
      path_(tasks_directory(options) + "/" + name_),
      log_path_(logs_directory(options) + "/" + name_),
      disk_log_path_(options.disk_log_directory.empty() ? log_path_
                                                        : options.disk_log_directory + "/" + name_),
      runtime_state_path_(runtime_state_directory(options) + "/" + name_) {}

const std::string& TaskDirectory::log_path() const {
  return os::exists(disk_log_path_) ? disk_log_path_ : log_path_;
}

Status TaskDirectory::create(LogStorage log_storage) const {
  if (mkdir(path_.c_str(), 0700) != 0) {
    if (errno == EEXIST)
      return conflict("an earlier container of the task has not ended: " + path_);
    return os::os_error("cannot create the directory " + path_);
  }
  ES_CHECK(
      os::make_directories(log_storage == LogStorage::kDisk ? disk_log_path_ : log_path_, 0700));
  static_cast<void>(repair_log(log_path()).ok());  // otherwise, one line is damaged
  return {};
}

Result<os::FileHandle> TaskDirectory::lock() const {
  ES_TRY(os::FileHandle directory, os::open_file(path_, O_RDONLY | O_DIRECTORY));
  if (flock(directory.get(), LOCK_EX | LOCK_NB) == 0) return directory;
  if (errno == EWOULDBLOCK) return os::FileHandle();
  return os::os_error("cannot lock " + path_);
}

os::FileHandle TaskDirectory::listen_in(const os::FileHandle& directory, const char* name,
                                        int backlog) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  // Uses the open directory, because its path may be too long for a socket address.
  std::snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory.get(),
                name);
  os::FileHandle listener(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const bool listens =
      listener &&
      bind(listener.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      listen(listener.get(), backlog) == 0;
  return listens ? std::move(listener) : os::FileHandle();
}

Status TaskDirectory::write(const char* name, std::string_view bytes, unsigned mode) const {
  ES_CHECK(os::create_file(path_ + "/" + name, bytes, mode));
  return {};
}

void TaskDirectory::unmount(const char* subdirectory) const {
  umount2((path_ + subdirectory).c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  rmdir((path_ + subdirectory).c_str());
}

void TaskDirectory::unmount() const {
  for (const char* subdirectory : {kSecretsDirectory, "/etc"}) unmount(subdirectory);
}

void TaskDirectory::shrink() const {
  unmount();
  static_cast<void>(os::remove_tree(runtime_state_path_).ok());
  for (const char* name :
       {"config.json", "docker-init", "console", "stop", "shim", "pid", "exit.tmp", "health",
        "probe.json", kNameServersFile, kOwnResolvConfFile, kWrittenResolvConfFile, kOciRuntimeFile,
        kSharedNetworkFile, kApiSocketFile, kApiReadOnlyFile})
    unlink((path_ + "/" + name).c_str());
}

void TaskDirectory::reset() const {
  const Result<os::FileHandle> locked = lock();
  if (!locked.ok() || !*locked) return;
  unmount();
  for (const std::string& path : {runtime_state_path_, path_})
    static_cast<void>(os::remove_tree(path).ok());
}

void TaskDirectory::remove() const {
  unmount();
  // The next start of the daemon handles files that remain.
  for (const std::string& path : {runtime_state_path_, log_path_, disk_log_path_, path_})
    static_cast<void>(os::remove_tree(path).ok());
}

}  // namespace es::runtime
