#pragma once
// Published ports. No two services can publish the same port of a node: in ingress mode, they take
// it on all nodes; in host mode, the scheduler keeps their tasks apart.

#include <set>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::allocator {

// Checks that the service can publish the ports of `spec`. `id` is empty for a new service. Errors:
// kInvalid if a port is in use, kLimit above kMaxPortsPerCluster.
Status check_ports(const state::Draft& draft, ServiceId id, const EndpointSpec& spec);

// Returns the ports that the service publishes, with a free one for each that the user left to the
// cluster. It keeps those that the service has. A port that another service has taken in the
// meantime is left out, which can only happen in an automatic rollback.
std::vector<PublishedPort> choose_ports(const state::Draft& draft, const Service& service);

// The host-mode ports that one run of the allocator has chosen.
using AllocatedPorts = std::set<std::pair<NodeId, PortKey>>;

// Chooses a port of the task's node for each one in host mode that the user left to the cluster.
// Returns false if none is left.
bool choose_host_ports(const state::Draft& draft, AllocatedPorts& allocated, Task& task);

}  // namespace es::allocator
