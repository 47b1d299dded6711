#pragma once
// MemoryMonitor: ends a task before the board runs out of memory
// (docs/internals/design/tasks.md#resources). It sleeps until the kernel reports that the tasks
// have reached their common ceiling (cgroup v2), or that programs wait for memory (PSI). Above the
// ceiling, the kernel throttles tasks instead of killing one, which leaves the time to choose.

#include <map>
#include <optional>
#include <vector>

#include "core/agent/eviction.h"
#include "core/ports/runtime.h"
#include "platform/linux/cgroup/tree.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/pressure/local_work.h"

namespace es::daemon {

class MemoryMonitor {
 public:
  // All arguments outlive the monitor. It first uses `work` in a later turn of the loop.
  MemoryMonitor(loop::Loop& loop, const cgroup::Tree& cgroups, LocalWork& work);
  // Removes the ceiling, or tasks would be throttled for ever when they reach it.
  ~MemoryMonitor();

  // Call this before the agent gets the event.
  void container_changed(TaskId task, const ports::ContainerEvent& event);
  // Also records the kills of the kernel that no event has reported.
  void add_readings(wire::NodeReadings& readings);

 private:
  // The use of a task at some ages, from which its growth is measured.
  struct History {
    Instant started_at;
    std::vector<int64_t> samples_bytes = {};
    int64_t oom_kills = 0;
    int64_t peak_bytes = 0;
    Instant peak_at = {};
  };

  void wake();
  void check();
  void take_samples();
  agent::BoardMemory read_board() const;
  std::vector<agent::TaskMemory> read_tasks();
  void record_kills(TaskId task, int64_t count);

  loop::Loop& loop_;
  const cgroup::Tree& cgroups_;
  LocalWork& work_;
  std::map<TaskId, History> histories_;
  int64_t ceiling_bytes_ = 0;    // 0: there is none
  Instant over_since_ = kNever;  // since when the tasks have been above the ceiling
  int64_t seen_kills_ = 0;       // of all tasks
  TaskId evicted_;               // the last one
  Instant evicted_at_;
  std::optional<loop::Readable> trigger_;
  std::optional<loop::Readable> events_;
  bool is_woken_ = false;     // the kernel has reported something since the last check
  bool is_checking_ = false;  // the next check is scheduled
  loop::Timer check_timer_;
  loop::Timer sample_timer_;
};

}  // namespace es::daemon
