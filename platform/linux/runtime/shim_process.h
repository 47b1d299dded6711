#pragma once
// Starts the shim of a task, or finds the shim that an earlier daemon has started.

#include <optional>
#include <vector>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

struct ShimProcess {
  int pid = 0;
  os::FileHandle process;  // a pidfd
};

struct ShimFiles {
  std::vector<os::FileHandle> passed;  // in the order of services/daemon/shim/options.h
  os::FileHandle started;              // the daemon's end of the pipe that reports the start
};

// Locks the task's directory, and opens what its shim inherits. Errors: kConflict, kIo.
Result<ShimFiles> open_shim_files(const TaskDirectory& directory, bool has_terminal);

// Returns the shim that watches the task; nothing if there is none any more. It blocks for at most a
// second, if the shim has only just started. Errors: kNotFound if a shim holds the lock of the
// directory, but cannot be found; kIo.
Result<std::optional<ShimProcess>> find_shim(const TaskDirectory& directory);

// Reaps the shim of a task that has ended, if it is a child of this process.
void reap_shim(const TaskDirectory& directory);

}  // namespace es::runtime
