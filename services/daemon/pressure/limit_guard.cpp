#include "services/daemon/pressure/limit_guard.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <vector>

#include "platform/linux/runtime/child_process.h"

namespace es::daemon {

// The process must not lift the limits of the next monitor.
LimitGuard::~LimitGuard() {
  cgroups_.lift_memory_limits();
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
}

void LimitGuard::keep_running() {
  if (pid_ != 0 && waitpid(pid_, nullptr, WNOHANG) == 0) return;
  pid_ = 0;
  std::vector<std::string> command = cgroups_.memory_limit_files();
  int ends[2];
  if (command.empty() || pipe2(ends, O_CLOEXEC) != 0) return;
  const os::FileHandle reader(ends[0]);
  pipe_ = os::FileHandle(ends[1]);
  command.insert(command.begin(), {"edgeswarm-guard", "--guard", "--"});
  pid_ = runtime::spawn_child(shim_, command, {reader.get()}).value_or(0);
}

}  // namespace es::daemon
