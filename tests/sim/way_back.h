#pragma once
// Draws a release that fails, in a stack of its own, and checks where the cluster takes it
// (docs/internals/design/releases.md#going-back). The new version may have changed its data or not,
// and may have migrated a database elsewhere, so that the old one no longer works.

#include <string>

#include "tests/sim/cluster.h"

namespace es::sim {

// Pre: the cluster has converged. Returns what is wrong; empty: nothing.
std::string check_way_back(Cluster& cluster, uint64_t seed);

}  // namespace es::sim
