#pragma once
// ImageWorkload: during the faults of a run, all boards fetch the same images, as in a rollout.
// Some boards send wrong data, or send slowly. The registry has each image, so every fetch must
// succeed, unless its daemon dies.

#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/cluster.h"

namespace es::sim {

class ImageWorkload {
 public:
  ImageWorkload(Cluster& cluster, uint64_t seed) : cluster_(cluster), prng_(seed) {}

  // Call this once a second. Sometimes begins a rollout.
  void step();
  // Call this after the faults. Runs until all fetches have ended. Returns what has gone wrong;
  // empty: nothing.
  std::string finish();

 private:
  void fetch(Board& board, const std::string& digest);

  Cluster& cluster_;
  Prng prng_;
  uint64_t rollouts_ = 0;
  std::string failure_;
};

}  // namespace es::sim
