#include "platform/linux/runtime/shim_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/task_records.h"

namespace es::runtime {

namespace {

// One attempt per millisecond. Both waits block the event loop, so they must stay short. The first
// covers the start of a shim; the second only the exit of one that has finished its work.
constexpr int kMaxShimPidAttempts = 1000;
constexpr int kMaxReapAttempts = 20;

// The shim first writes its process id. The earlier daemon may have died just before that.
int wait_for_shim_pid(const TaskDirectory& directory) {
  for (int i = 0; i < kMaxShimPidAttempts; ++i) {
    if (const int pid = read_shim_pid(directory.path()); pid > 0) return pid;
    poll(nullptr, 0, 1);
  }
  return 0;
}

}  // namespace

Result<ShimFiles> open_shim_files(const TaskDirectory& directory, bool has_terminal) {
  ES_TRY(os::FileHandle lock, directory.lock());
  if (!lock) return conflict("the task is already being watched");
  ShimFiles opened;
  opened.passed.push_back(std::move(lock));
  opened.passed.emplace_back(
      ::open(directory.log_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  int starting[2] = {-1, -1};
  if (opened.passed.back() && pipe2(starting, O_CLOEXEC) == 0)
    opened.started = os::FileHandle(starting[0]);
  opened.passed.emplace_back(starting[1]);
  if (has_terminal && opened.started)
    opened.passed.push_back(TaskDirectory::listen_in(opened.passed.front(), "console", 1));
  if (opened.started && opened.passed.back()) return opened;
  return os::os_error("cannot prepare the start of " + directory.path());
}

Result<std::optional<ShimProcess>> find_shim(const TaskDirectory& directory) {
  using Found = std::optional<ShimProcess>;
  ES_TRY(os::FileHandle lock, directory.lock());
  // With an exit record, the shim is about to end, or it hangs in the kernel after a timeout.
  if (lock || read_exit(directory.path())) return Found();
  const int pid = wait_for_shim_pid(directory);
  os::FileHandle process = pid > 0 ? os::open_process(pid) : os::FileHandle();
  // If the directory is still locked, the process with this PID is the shim: the PID has not been
  // reused.
  ES_TRY(lock, directory.lock());
  if (lock) return Found();
  if (!process) return not_found("cannot find the shim of the task");
  return Found({pid, std::move(process)});
}

// A shim that ended between two runtimes of this process is still its child, and must be reaped
// here. It has written its last record or released its lock, so it ends soon, unless the kernel
// holds it.
void reap_shim(const TaskDirectory& directory) {
  const int shim_pid = read_shim_pid(directory.path());
  for (int i = 0; i < kMaxReapAttempts && shim_pid > 0; ++i) {
    if (waitpid(shim_pid, nullptr, WNOHANG) != 0) return;  // reaped, or not our child
    poll(nullptr, 0, 1);
  }
}

}  // namespace es::runtime
