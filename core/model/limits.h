#pragma once
// Limits of what a cluster may hold.

#include <cstddef>

#include "core/base/time.h"

namespace es {

// The longest duration in a specification. Docker Swarm has no limit; edgeswarm allows 100 years,
// the longest that people use ("--cert-expiry 876000h"). This prevents overflows: a time in this
// century plus 100 years is far below the maximum (2^63 ns are 292 years).
constexpr Duration kMaxDuration = hours(int64_t{100} * 365 * 24);

// Tasks of one node that have not ended. The scheduler does not place more, and the agent refuses
// them. Bounds the agent's memory and the assignments of a session, and is far above what a board
// can run.
constexpr size_t kMaxTasksPerNode = 2'000;

// Commands that would exceed these limits are refused. Each network and each port that all nodes
// publish costs firewall rules, and each port a socket, on every node
// (docs/internals/design/networks.md#routing).
constexpr size_t kMaxNetworksPerCluster = 1'024;
constexpr size_t kMaxPortsPerCluster = 2'048;

// Secrets and configs together (docs/internals/design/security.md#secrets). Their sizes count
// towards state::kMaxStateBytes.
constexpr size_t kMaxFilesPerCluster = 1'024;
// All secrets and configs of one task, which has its own copies in memory. Must be above the size
// of the largest single file.
constexpr size_t kMaxFileBytesPerTask = 8 << 20;

// A short string in the description of a node: architecture, version, model, a kind of resource.
// This limit and the next two keep the description small, because it is written to the log.
constexpr size_t kMaxWordBytes = 64;
// Published ports that a node reports as used by another program. Further ones are omitted.
constexpr size_t kMaxRefusedPorts = 32;
// Networks that a node reports routes to, and separately its own addresses. Further ones are
// omitted.
constexpr size_t kMaxConnectedRanges = 16;

}  // namespace es
