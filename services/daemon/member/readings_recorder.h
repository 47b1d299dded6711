#pragma once
// ReadingsRecorder: keeps this node's readings of the last day, in at most 46 KB of memory, and 2.3 KB more for each service.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/wire/readings.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon {

class ReadingsRecorder {
 public:
  struct TaskUse {
    std::string service;
    int64_t cpu_ns = 0;  // since the container started
    int64_t memory_bytes = 0;
  };
  using ReadTasks = std::function<std::map<TaskId, TaskUse>()>;

  // Calls both functions in later turns of the loop.
  ReadingsRecorder(loop::Loop& loop, std::function<wire::NodeReadings()> read,
                   ReadTasks read_tasks);

  wire::ReadingsHistory history() const;
  wire::DayPeaks peaks() const;

 private:
  void sample();
  void sample_services();

  loop::Loop& loop_;
  const std::function<wire::NodeReadings()> read_;
  const ReadTasks read_tasks_;
  std::map<TaskId, TaskUse> tasks_;  // of the last sample
  wire::ReadingsHistory history_;
  Instant sampled_at_;  // on the grid of the samples, which a late timer does not move
  std::optional<int64_t> cpu_busy_ns_;
  int64_t cpu_total_ns_ = 0;
  loop::Timer timer_{loop_, [this] { sample(); }};
};

}  // namespace es::daemon
