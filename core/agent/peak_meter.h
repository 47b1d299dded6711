#pragma once
// PeakMeter: the most that one task has recently used (docs/internals/design/tasks.md#peaks).

#include <array>
#include <cstdint>

#include "core/base/time.h"
#include "core/ports/runtime.h"
#include "core/wire/readings.h"

namespace es::agent {

class PeakMeter {
 public:
  // `use` is empty for a container that has just started.
  PeakMeter(Instant now, const ports::ContainerUse& use);

  // What a task uses while it `is_growing` may be a leak, and is needed only once it has settled.
  void add(Instant now, const ports::ContainerUse& use, bool is_growing);
  // Adds the last sample of a task that has done its work.
  void finish(Instant now, const ports::ContainerUse& use);
  wire::TaskPeak peak(TaskId task) const;

 private:
  struct Window {
    int64_t memory_bytes = 0;
    int64_t needed_bytes = 0;
    int64_t cpu_nano = 0;
  };

  void close_minute(Instant now, int64_t cpu_ns);

  Instant began_at_;
  Instant sampled_at_;
  Instant window_began_at_;
  Instant minute_began_at_;
  int64_t minute_cpu_ns_;  // the counter at that time
  ports::ContainerUse last_;
  std::array<Window, 2> windows_{};  // the current one first
};

}  // namespace es::agent
