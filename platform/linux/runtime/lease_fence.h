#pragma once
// LeaseFence: implements ports::Runtime::fence_volumes(). Each container with a deadline has a file with
// that time, and a process that watches the file (services/daemon/shim/fence.cpp), so no daemon is needed.

#include <string>

#include "core/ports/runtime.h"
#include "platform/linux/cgroup/tree.h"
#include "platform/linux/runtime/task_directory.h"
#include "platform/linux/volumes/local_volumes.h"

namespace es::runtime {

class LeaseFence {
 public:
  // All arguments outlive this object. `shim`: see ShimProgram::path().
  LeaseFence(const RuntimeOptions& options, const cgroup::Tree& cgroups, const std::string& shim,
             const volumes::LocalVolumes& volumes)
      : options_(options), cgroups_(cgroups), shim_(shim), volumes_(volumes) {}

  // They apply to a task at its next update().
  void set_deadlines(ports::VolumeDeadlines deadlines) { deadlines_ = std::move(deadlines); }
  // Also replaces a process that was killed. Pre: the task has its directory. After an error, the
  // container must not run. Errors: kIo.
  Status update(TaskId task) const;
  // Sets ContainerExited::has_passed_deadline if the event is an exit. Call this before release().
  void explain(TaskId task, ports::ContainerEvent& event) const;
  // Ends the task's fence, if it has one.
  void release(TaskId task) const;

 private:
  bool has_expired(TaskId task) const;
  std::string path_of(TaskId task) const { return TaskDirectory(options_, task).path() + "/lease"; }

  const RuntimeOptions& options_;
  const cgroup::Tree& cgroups_;
  const std::string& shim_;
  const volumes::LocalVolumes& volumes_;
  ports::VolumeDeadlines deadlines_;
};

}  // namespace es::runtime
