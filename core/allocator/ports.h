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

// Whether the service can publish the ports of `spec`. `id`: empty for a new one. Errors: kInvalid,
// kLimit (kMaxPortsOfCluster).
Status check_ports(const state::Draft& draft, ServiceId id, const EndpointSpec& spec);

// Returns the ports that the service publishes, with a free one for each that the user left to the
// cluster. It keeps those that the service has. A port that another service has taken in the
// meantime is left out, which can only happen in an automatic rollback.
std::vector<PublishedPort> choose_ports(const state::Draft& draft, const Service& service);

// Ports of nodes that this run has given to tasks.
using GivenPorts = std::set<std::pair<NodeId, PortKey>>;

// Chooses a port of the task's node for each one in host mode that the user left to the cluster.
// Returns false if none is left.
bool choose_host_ports(const state::Draft& draft, GivenPorts& given, Task& task);

}  // namespace es::allocator
