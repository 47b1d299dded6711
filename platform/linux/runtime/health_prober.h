#pragma once
// HealthProber: runs the probes of health checks, and keeps them out of the way of frozen tasks.

#include <functional>
#include <list>
#include <string>

#include "platform/linux/runtime/bundle.h"
#include "platform/linux/runtime/freezer.h"
#include "platform/linux/runtime/running_probe.h"

namespace es::runtime {

class HealthProber {
 public:
  // The references outlive this object. `shim` is the path of the shim.
  HealthProber(loop::Loop& loop, const RuntimeOptions& options, const BundleContext& context,
               std::string shim, Freezer& freezer)
      : loop_(loop),
        options_(options),
        context_(context),
        shim_(std::move(shim)),
        freezer_(freezer) {}

  // A probe that fails after its task was frozen is repeated, at most `retries` times, so that a
  // check that hangs until the next freeze still fails.
  void probe(TaskId task, std::function<void(Probe)> done, int retries = 2);
  // Call this when the task is frozen.
  void on_freeze(TaskId task) {
    for (RunningProbe& one : running_) one.was_frozen |= one.task == task;
  }

 private:
  loop::Loop& loop_;
  const RuntimeOptions& options_;
  const BundleContext& context_;
  const std::string shim_;
  Freezer& freezer_;
  std::list<RunningProbe> running_;  // the agent requests one at a time for each task
};

}  // namespace es::runtime
