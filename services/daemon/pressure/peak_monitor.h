#pragma once
// PeakMonitor: keeps the peaks of this node's tasks, and of the last runs of its jobs, in memory
// (docs/internals/design/tasks.md#peaks).

#include <map>
#include <vector>

#include "core/agent/peak_meter.h"
#include "platform/linux/runtime/container_runtime.h"
#include "services/daemon/pressure/local_work.h"
#include "services/daemon/pressure/memory_monitor.h"

namespace es::daemon {

class PeakMonitor {
 public:
  // The references outlive the monitor.
  PeakMonitor(loop::Loop& loop, const runtime::ContainerRuntime& runtime,
              const MemoryMonitor& memory, const LocalWork& work)
      : loop_(loop), runtime_(runtime), memory_(memory), work_(work), sampled_at_(loop.now()) {}

  // Call this every 10 s.
  void poll();
  // Call this before the agent gets the event.
  void container_changed(TaskId task, const ports::ContainerEvent& event);
  // Returns at most wire::kMaxTaskPeaks.
  std::vector<wire::TaskPeak> peaks();

 private:
  struct JobRuns {
    uint64_t build = 0;
    Instant ended_at = {};
    std::vector<wire::TaskPeak> runs = {};  // the newest last
  };

  void sample();
  void add_run(const Task& task, const wire::TaskPeak& peak);

  loop::Loop& loop_;
  const runtime::ContainerRuntime& runtime_;
  const MemoryMonitor& memory_;
  const LocalWork& work_;
  Instant sampled_at_;
  std::map<TaskId, agent::PeakMeter> meters_;
  std::map<ServiceId, JobRuns> jobs_;
};

}  // namespace es::daemon
