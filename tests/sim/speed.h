#pragma once
// SpeedBenchmark: measures how much faster than real time the simulator runs a typical cluster:
// three managers, five workers, four services with 16 tasks, and a write every five seconds.

#include <cstdint>
#include <memory>

#include "core/base/time.h"

namespace es::sim {

// Forms the cluster in the constructor. The caller measures how long run() takes.
class SpeedBenchmark {
 public:
  SpeedBenchmark();
  ~SpeedBenchmark();
  // Runs for `time` of virtual time. Returns how many events the nodes handled.
  uint64_t run(Duration time);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace es::sim
