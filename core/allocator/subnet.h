#pragma once
// Chooses the ranges of networks. Packets are routed by their destination alone, so no two networks
// may overlap.

#include <optional>

#include "core/base/result.h"
#include "core/model/network.h"
#include "core/state/draft.h"

namespace es::allocator {

// Returns `wished` if it is free, or else the first free range. A range is free if it holds no
// address of another network, of a node, or of a task whose network was removed. Errors: kInvalid
// (not a range that a network can use), kConflict, kLimit (no range is left).
Result<Subnet> choose_subnet(const state::Draft& draft, const std::optional<Subnet>& wished);

// Returns the first 64 bits of the network's IPv6 addresses: those that its user wants, or random
// ones. 0: it has none. Errors: kInvalid (not a range for networks), kConflict.
Result<uint64_t> choose_ipv6_prefix(const state::Draft& draft, const Network& network);

// The range of the ingress network: the last one of 65,536 addresses that contains no node, and
// nothing of the networks that nodes are connected to. Users choose the first ones.
Subnet choose_ingress(const state::Draft& draft);

NetworkPlan plan_of(const state::Draft& draft);
// Errors: kInvalid.
Status check_plan(const NetworkPlan& plan);

}  // namespace es::allocator
