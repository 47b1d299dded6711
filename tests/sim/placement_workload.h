#pragma once
// PlacementWorkload: a stack fills unequal boards almost completely. During the faults and after them,
// its owner updates, grows, adds and removes services, and its programs crash. It checks the promises
// of docs/guide/run/placement.md.

#include "tests/sim/cluster.h"

namespace es::sim {

class PlacementWorkload {
 public:
  PlacementWorkload(Cluster& cluster, uint64_t seed) : cluster_(cluster), prng_(seed) {}

  // Returns what a board offers.
  int64_t draw_memory_bytes();
  // Call this before the faults. Deploys the stack.
  void start();
  // Call this once a second during the faults.
  void step();
  // Call this when the cluster has converged. Checks the outcome, and then that of a few more changes.
  // Returns what is wrong; empty: nothing.
  std::string finish();

 private:
  void add_service(int64_t memory_bytes);
  void edit();
  void deploy();
  void crash_one();
  void check_kept_room();
  // These return what is wrong.
  std::string check_settled();
  std::string settle(int goal_seconds);
  std::string describe();

  Cluster& cluster_;
  Prng prng_;
  std::vector<ServiceSpec> services_;
  uint64_t counter_ = 0;  // for names, variables and requests
  std::string violation_;
};

}  // namespace es::sim
