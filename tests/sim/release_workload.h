#pragma once
// ReleaseWorkload: during the faults of a run, a client that never waits submits good and bad
// releases of a stack with a step, and rolls it back. Boards lose their power in each phase.

#include "tests/sim/cluster.h"

namespace es::sim {

// Returns the image of each container of the service that serves now, as the boards know it.
std::vector<std::string> serving_images(Cluster& cluster, const std::string& service);

class ReleaseWorkload {
 public:
  ReleaseWorkload(Cluster& cluster, uint64_t seed) : cluster_(cluster), prng_(seed) {}

  // Call this before the faults. Runs until the first release has succeeded.
  void start();
  // Call this once a second during the faults.
  void step();
  // Returns true while the leader has a release that is under way.
  bool is_busy();
  // Call this when the cluster has converged. Checks the outcome, and then one more release, which
  // loses its leader or the whole site in a random phase. Returns what is wrong; empty: nothing.
  std::string finish();

 private:
  orchestrator::SubmitRelease draw_release();
  state::Ref<StackRelease> newest();
  std::string check();

  Cluster& cluster_;
  Prng prng_;
  uint64_t version_ = 0;
  std::set<std::string> bad_requests_;
};

}  // namespace es::sim
