#pragma once
// ReadingsRecorder: keeps this node's readings of the last day, in at most 46 KB of memory.

#include <functional>
#include <optional>

#include "core/wire/readings.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon {

class ReadingsRecorder {
 public:
  // Calls `read` in later turns of the loop.
  ReadingsRecorder(loop::Loop& loop, std::function<wire::NodeReadings()> read);

  wire::ReadingsHistory history() const;
  wire::DayPeaks peaks() const;

 private:
  void sample();

  loop::Loop& loop_;
  const std::function<wire::NodeReadings()> read_;
  wire::ReadingsHistory history_;
  Instant sampled_at_;  // on the grid of the samples, which a late timer does not move
  std::optional<int64_t> cpu_busy_ns_;
  int64_t cpu_total_ns_ = 0;
  loop::Timer timer_{loop_, [this] { sample(); }};
};

}  // namespace es::daemon
