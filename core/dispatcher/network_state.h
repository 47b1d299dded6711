#pragma once
// Derives the network state that each node gets (core/wire/network.h) from the tables.

#include <optional>
#include <set>

#include "core/base/id.h"
#include "core/state/tables.h"
#include "core/wire/network.h"

namespace es::dispatcher {

// Returns true if the service publishes a port in ingress mode. All nodes then need its state and
// that of its tasks.
bool publishes_ingress_port(const state::Tables& tables, ServiceId service);

// Returns the networks in which tasks of the node reach others, and the ingress network if a port
// is published.
std::set<NetworkId> networks_of(const state::Tables& tables, NodeId node);

// Returns the IDs of the network itself, and of the services and tasks in it.
std::set<wire::NetworkStateId> state_ids_of(const state::Tables& tables, NetworkId network);

// Returns the state of object `id` for a node with tasks in `networks`. Returns nothing if the node
// does not need it, or if the object is gone.
std::optional<wire::NetworkState> state_for_node(const state::Tables& tables, NodeId node,
                                                 const std::set<NetworkId>& networks,
                                                 wire::NetworkStateId id);

// Returns the service's state for all networks; nothing if it has neither networks nor ingress
// ports, or is null.
std::optional<wire::ServiceEntry> entry_of(const state::Ref<Service>& service);
// Returns the task's state for all networks, without its host name; nothing if it has no address,
// or is null.
std::optional<wire::Endpoint> endpoint_of(const state::Ref<Task>& task);

}  // namespace es::dispatcher
