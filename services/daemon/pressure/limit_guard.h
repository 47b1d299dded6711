#pragma once
// LimitGuard: a process that lifts the tasks' common limits of memory when the daemon stops or dies.
// Only a running daemon moves these limits, so tasks would otherwise be throttled at them for ever.

#include <string>

#include "platform/linux/cgroup/tree.h"
#include "platform/linux/os/file_handle.h"

namespace es::daemon {

class LimitGuard {
 public:
  // `shim`: see runtime::ShimProgram::path(). Both arguments outlive the guard.
  LimitGuard(const cgroup::Tree& cgroups, const std::string& shim)
      : cgroups_(cgroups), shim_(shim) {}
  // Lifts the limits.
  ~LimitGuard();
  LimitGuard(const LimitGuard&) = delete;
  LimitGuard& operator=(const LimitGuard&) = delete;

  // Starts the process unless it runs, or the host has no such limits. Call this before each change of them.
  void keep_running();

 private:
  const cgroup::Tree& cgroups_;
  const std::string& shim_;
  int pid_ = 0;
  os::FileHandle pipe_;
};

}  // namespace es::daemon
