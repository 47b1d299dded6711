#pragma once
// Compares the cluster's addresses with the LANs that its nodes are in now. A manager judges all nodes
// that are not down, and a worker only itself.

#include <string>
#include <vector>

#include "services/daemon/api/backends.h"
#include "services/shared/schema/overview.h"

namespace es::daemon::api {

// Returns at most one entry for each network.
std::vector<schema::NetworkOverlap> network_overlaps(const Backends& backends);

// Names an overlap at `node`, or at the other end of one of its failed data paths, as the cause of
// that failure. Returns an empty text if there is none.
std::string overlap_on_failed_paths(const state::Tables& tables, const Node& node);

// Returns the error of `status` or, on a manager, that no node can hold the address, or that it is
// not with the service that it should follow.
std::string floating_address_error(const Backends& backends, const FloatingStatus& status);

}  // namespace es::daemon::api
