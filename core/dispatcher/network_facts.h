#pragma once
// Network facts: what the dispatcher tells a node about networks (core/wire/network.h).

#include <optional>
#include <set>

#include "core/base/id.h"
#include "core/state/tables.h"
#include "core/wire/network.h"

namespace es::dispatcher {

// All nodes must know the service and its tasks, because it publishes a port.
bool is_for_all(const state::Tables& tables, ServiceId service);

// The networks in which tasks of the node reach others, and the ingress network if a port is
// published.
std::set<NetworkId> networks_of(const state::Tables& tables, NodeId node);

// Everything that a node must know about this network: the network itself, and the services and
// tasks in it.
std::set<wire::FactId> facts_about(const state::Tables& tables, NetworkId network);

// Returns what a node with tasks in `networks` must know of this object. Nothing if it needs not
// know it, or if the object is gone.
std::optional<wire::NetworkFact> fact_for(const state::Tables& tables, NodeId node,
                                          const std::set<NetworkId>& networks, wire::FactId id);

// Everything that others may have to know of the service or the task.
std::optional<wire::ServiceEntry> entry_of(const state::Ref<Service>& service);
std::optional<wire::Endpoint> endpoint_of(const state::Ref<Task>& task);

}  // namespace es::dispatcher
