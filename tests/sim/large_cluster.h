#pragma once
// Runs one cluster of many nodes, to show that it forms, runs a task on each node, and survives the
// loss of its leader.

#include <cstddef>
#include <string>

namespace es::sim {

// Three of the nodes are managers. Returns what went wrong; empty: nothing.
std::string run_large_cluster(size_t nodes);

}  // namespace es::sim
