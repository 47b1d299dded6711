#pragma once
// HealthProber: runs the probes of health checks, and keeps them out of the way of frozen tasks.

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/health.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/runtime/bundle.h"
#include "platform/linux/runtime/freezer.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

// RunningProbe: one run of a container's health check. A shim supervises it
// (services/daemon/shim/probe.h).
class RunningProbe {
 public:
  // Runs `shim` with this command line. `done` may destroy this object. Errors: kNotFound, kIo; it
  // does not call `done` then.
  Status start(loop::Loop& loop, const std::string& shim, const std::vector<std::string>& command,
               const TaskDirectory& directory, std::function<void(Probe)> done);

  // For its owner.
  TaskId task;
  bool was_frozen = false;

 private:
  void finish();

  WallTime begun_;
  int shim_pid_ = 0;
  os::FileHandle output_;
  std::function<void(Probe)> done_;
  std::unique_ptr<loop::Readable> shim_;
};

class HealthProber {
 public:
  // The references outlive this object. `shim` is the path of the shim.
  HealthProber(loop::Loop& loop, const BundleContext& context, std::string shim, Freezer& freezer)
      : loop_(loop), context_(context), shim_(std::move(shim)), freezer_(freezer) {}

  // A probe that fails after its task was frozen is repeated, at most `retries` times, so that a
  // check that hangs until the next freeze still fails.
  void probe(TaskId task, std::function<void(Probe)> done, int retries = 2);
  // Call this when the task is frozen.
  void on_freeze(TaskId task) {
    for (RunningProbe& one : running_) one.was_frozen |= one.task == task;
  }

 private:
  loop::Loop& loop_;
  const BundleContext& context_;
  const std::string shim_;
  Freezer& freezer_;
  std::list<RunningProbe> running_;  // the agent requests one at a time for each task
};

}  // namespace es::runtime
