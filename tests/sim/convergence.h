#pragma once
// Convergence: the state that a cluster must reach after all faults are repaired. Every board is a
// member, every service runs its tasks, every job is complete, and tasks and containers match one
// to one.

#include <string>

#include "tests/sim/cluster.h"

namespace es::sim {

// Describes the first difference from that state; empty if the cluster has converged.
std::string not_converged(Cluster& cluster);

}  // namespace es::sim
