#pragma once
// RunningProbe: one run of a container's health check. A shim supervises it
// (services/shim/probe.h).

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/health.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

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

}  // namespace es::runtime
