#pragma once
// Limits of what a cluster may hold.

#include <cstddef>

#include "core/base/time.h"

namespace es {

// The longest duration in a specification. Docker Swarm has no limit; edgeswarm allows 100 years,
// the longest that people use ("--cert-expiry 876000h"). This prevents overflows: a time in this
// century plus 100 years is far below the maximum (2^63 ns are 292 years).
constexpr Duration kLongestDuration = hours(int64_t{100} * 365 * 24);

// Tasks of one node that have not ended. The scheduler does not place more, and the agent refuses
// them.
constexpr size_t kMaxTasksOfNode = 2'000;

// Of a cluster; commands that would exceed them are refused. Each network and each port that all
// nodes publish costs firewall rules, and each port a socket.
constexpr size_t kMaxNetworksOfCluster = 1'024;
constexpr size_t kMaxPortsOfCluster = 2'048;

// Secrets and configs together. Their sizes count towards state::kMaxStateBytes.
constexpr size_t kMaxFilesOfCluster = 1'024;
// All secrets and configs of one task, which has its own copies in memory.
constexpr size_t kMaxFileBytesOfTask = 8 << 20;

// A word in the description of a node: architecture, version, model, a kind of resource.
constexpr size_t kMaxWordBytes = 64;
// Published ports that a node reports as used by another program. It does not report more.
constexpr size_t kMaxRefusedPorts = 32;
// The same for the networks that it has routes to.
constexpr size_t kMaxConnectedRanges = 16;

}  // namespace es
