#pragma once
// Chooses the subnets of networks. Packets are routed by their destination alone, so no two
// networks may overlap.

#include <optional>

#include "core/base/result.h"
#include "core/model/network.h"
#include "core/state/draft.h"

namespace es::allocator {

// Returns `requested` if it is free, or else the first free range. A range is free if it holds no
// address of another network, of a node, or of a task whose network was removed. Errors: kInvalid
// (not a range that a network can use), kConflict, kLimit (no range is left).
Result<Subnet> choose_subnet(const state::Draft& draft, const std::optional<Subnet>& requested);

// Returns the first 64 bits of the network's IPv6 addresses: the requested ones, or random
// ones. 0: it has none. Errors: kInvalid (not a range for networks), kConflict.
Result<uint64_t> choose_ipv6_prefix(const state::Draft& draft, const Network& network);

// Returns the subnet of the ingress network: the last /16 of the first pool (at most a quarter of
// it) that overlaps with no node's LAN.
Subnet choose_ingress(const state::Draft& draft);

// Returns the cluster's network plan, or the default one if there is no cluster object.
NetworkPlan network_plan_of(const state::Draft& draft);
// Checks the data path port and the address pools. Errors: kInvalid.
Status check_plan(const NetworkPlan& plan);

}  // namespace es::allocator
