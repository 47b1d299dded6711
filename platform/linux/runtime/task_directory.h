#pragma once
// TaskDirectory: <run directory>/tasks/<id>, with the bundle and the records of a task. The
// directory is locked from before the shim starts until it ends, so the lock shows whether a shim
// monitors the task.

#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/runtime/runtime_options.h"

namespace es::runtime {

// In the directory of a task that uses other name servers than its node. Its format is that of
// resolv.conf(5).
constexpr const char* kNameServersFile = "name-servers";
// An empty file in the directory of a task whose network a guest has joined. The shim reads it, too.
constexpr const char* kSharedNetworkFile = "shared-network";
// In the directory of a task in the node's network: the lines of resolv.conf that its service sets,
// and the whole file as the daemon last wrote it.
constexpr const char* kOwnResolvConfFile = "resolv.conf.own";
constexpr const char* kWrittenResolvConfFile = "resolv.conf.written";
// The path of the OCI runtime that has created the container.
constexpr const char* kOciRuntimeFile = "runtime";

// In the directory of a task that binds the API (api_socket.h).
constexpr const char* kApiSocketFile = "docker.sock";
// This empty file exists if that socket is read-only.
constexpr const char* kApiReadOnlyFile = "api-read-only";

class TaskDirectory {
 public:
  TaskDirectory(const RuntimeOptions& options, TaskId task);

  const std::string& path() const { return path_; }
  // On the disk if the task has a log there, else in memory. May change with create().
  const std::string& log_path() const;
  // Where the OCI runtime keeps its state while the container exists.
  const std::string& runtime_state_path() const { return runtime_state_path_; }
  // The name of the container, its cgroup and its directories.
  const std::string& name() const { return name_; }

  // Also creates the directory of the log, or prepares an existing log for more output. Errors:
  // kConflict if the task's directory exists, kIo.
  Status create(LogStorage log_storage) const;

  // Opens and locks the directory; empty if another process has locked it. Every copy of the
  // descriptor holds the lock. Errors: kNotFound, kIo.
  Result<os::FileHandle> lock() const;

  // Returns a listening socket in the directory; empty if it cannot be created, and errno says why.
  // `directory` is the open directory.
  static os::FileHandle listen_in(const os::FileHandle& directory, const char* name, int backlog);

  // Creates a file in the directory, regardless of the umask. Errors: kIo.
  Status write(const char* name, std::string_view bytes, unsigned mode) const;

  // Unmounts the file systems in the directory: those of secrets and of the files for /etc.
  void unmount() const;
  // Unmounts one of them, if it is mounted. A container that has started keeps its files.
  void unmount(const char* subdirectory) const;
  // Removes files that only a running container needs. Keeps the exit record and the logs.
  void shrink() const;
  // Removes everything except the logs. Does nothing while a shim holds the lock.
  void reset() const;
  // Removes everything, including the logs and the OCI runtime's state.
  void remove() const;

 private:
  std::string name_;
  std::string path_;
  std::string log_path_;
  std::string disk_log_path_;
  std::string runtime_state_path_;
};

// <run directory>/engine: the state of crun or runc.
std::string runtime_state_directory(const RuntimeOptions& options);
std::string tasks_directory(const RuntimeOptions& options);
std::string logs_directory(const RuntimeOptions& options);
std::string networks_directory(const RuntimeOptions& options);

// The tasks that have a directory in `directory`, sorted by id; at most 4096.
std::vector<TaskId> tasks_in(const std::string& directory);

}  // namespace es::runtime
