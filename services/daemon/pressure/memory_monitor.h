#pragma once
// MemoryMonitor: ends a task before the board runs out of memory
// (docs/internals/design/tasks.md#memory). It sleeps until the kernel reports that the tasks
// have reached their common ceiling (cgroup v2), or that programs wait for memory (PSI). Above the
// ceiling, the kernel throttles tasks instead of killing one, which leaves the time to choose.

#include <list>
#include <map>
#include <optional>
#include <vector>

#include "core/agent/eviction.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/runtime/container_runtime.h"
#include "services/daemon/pressure/limit_guard.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class MemoryMonitor {
 public:
  // The references outlive the monitor. It first uses `work` in a later turn of the loop.
  MemoryMonitor(loop::Loop& loop, loop::Post post, runtime::ContainerRuntime& runtime,
                LocalWork& work);
  ~MemoryMonitor();

  // Samples the tasks. Call this every 10 s.
  void poll();
  // Call this before the agent gets the event.
  void container_changed(TaskId task, const ports::ContainerEvent& event);
  // Also records the kills of the kernel that no event has reported.
  void add_readings(wire::NodeReadings& readings);
  bool is_growing(TaskId task) const;

 private:
  struct Watched {
    agent::GrowthHistory history;
    int64_t oom_kills = 0;
    bool is_frozen = false;
  };
  struct RunningProbe {
    agent::SwapProbe rule;
    Instant deadline;
    uint64_t freeze_ticket = 0;
  };
  struct Eviction {
    TaskId task;
    Instant at;
  };
  using Tasks = std::vector<agent::TaskMemory>;

  void wake();
  void check();
  Tasks read_tasks();
  void record_kills(TaskId task, int64_t count);
  void set_limits(const agent::BoardMemory& board, const cgroup::Memory& all, const Tasks& tasks);
  void relieve(const agent::BoardMemory& board, Tasks& tasks);
  void begin_probe(const agent::BoardMemory& board, const Tasks& tasks);
  void end_probe();
  void swap_one_step();

  loop::Loop& loop_;
  const cgroup::Tree& cgroups_;
  runtime::Freezer& freezer_;
  LocalWork& work_;
  LimitGuard guard_;
  std::map<TaskId, Watched> watched_;
  int64_t sampled_bytes_ = 0;    // the use of all tasks at the last poll that has read them
  int64_t ceiling_bytes_ = 0;    // 0: there is none
  Instant over_since_ = kNever;  // since when the tasks have been above the ceiling
  int64_t seen_kills_ = 0;       // of all tasks
  Eviction last_eviction_;
  std::optional<RunningProbe> probe_;
  std::optional<loop::Readable> trigger_;
  std::list<loop::Readable> events_;
  bool is_woken_ = false;     // the kernel has reported something since the last check
  bool is_checking_ = false;  // the next check is scheduled
  loop::Timer check_timer_;
  loop::Timer poll_timer_;
  loop::Jobs swapper_;  // last: its thread ends first
};

}  // namespace es::daemon
