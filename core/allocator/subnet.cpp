#include "core/allocator/subnet.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "core/model/ipv4.h"
#include "core/model/ipv6.h"

namespace es::allocator {

namespace {

// Each new network may search all pools.
constexpr size_t kMaxPools = 16;
// A /29 is the smallest subnet with room for a gateway and two tasks.
constexpr uint32_t kMinPrefixBits = 8;
constexpr uint32_t kMaxPrefixBits = 29;
constexpr uint32_t kLanPrefixBits = 16;  // typical LANs are not larger
// The search in the default pool begins at 10.213.0.0. Many routers use the start of that pool, and a
// site may be moved to one of them.
constexpr uint32_t kFirstDefaultAddress = 10u << 24 | 213u << 16;

// Special-purpose ranges (RFC 6890); the link-local one also has the tasks' gateway.
constexpr Subnet kReserved[] = {
    {0, 8}, {127u << 24, 8}, {169u << 24 | 254u << 16, 16}, {224u << 24, 3}};

// Whose routes a new network avoids.
enum class Routes : bool { kOfAllNodes, kOfManagers };

struct ConnectedRange {
  Subnet subnet;
  std::string hostname;
};

// Returns a connected range of a node that overlaps with the subnet. Ranges of /8 or more are
// ignored: a route to all of 10.0.0.0/8 does not mean that all of it is in use.
std::optional<ConnectedRange> connected_range(const state::Draft& draft, const Subnet& subnet,
                                              Routes routes = Routes::kOfAllNodes) {
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (routes == Routes::kOfManagers && !node->manager) continue;
    for (const std::string& text : node->description.connected_ranges) {
      const auto range = parse_subnet(text);
      if (range && range->prefix_bits > kMinPrefixBits && range->overlaps(subnet))
        return ConnectedRange{*range, node->description.hostname};
    }
  }
  return std::nullopt;
}

// Describes what the subnet overlaps with; empty if it is free.
std::string find_overlap(const state::Draft& draft, const Subnet& subnet,
                         Routes routes = Routes::kOfAllNodes) {
  for (const state::Ref<Network>& other : draft.all<Network>()) {
    if (subnet.overlaps(other->subnet))
      return "network " + other->spec.name + " (" + other->subnet.to_string() + ")";
  }
  for (const state::Ref<Node>& node : draft.nodes()) {
    const auto address = parse_ipv4(node->address.ip);
    if (address && subnet.contains(*address))
      return "the address of node " + node->description.hostname + " (" + node->address.ip + ")";
  }
  if (const auto range = connected_range(draft, subnet, routes))
    return "network " + range->subnet.to_string() + " of node " + range->hostname;
  for (const auto& [network, addresses] : draft.base().addresses()) {
    const auto next = addresses.lower_bound(subnet.address);
    if (next != addresses.end() && subnet.contains(next->first))
      return "a task that has not ended yet (" + ipv4_text(next->first) + ")";
  }
  return {};
}

// Returns true if the subnet is in the /16 of a node, where other machines of its LAN may be.
bool is_near_node(const state::Draft& draft, const Subnet& subnet) {
  const Subnet around = Subnet::around(subnet.address, kLanPrefixBits);
  return std::ranges::any_of(draft.nodes(), [&](const state::Ref<Node>& node) {
    const auto address = parse_ipv4(node->address.ip);
    return address && around.contains(*address);
  });
}

Status check_unreserved(const Subnet& subnet) {
  for (const Subnet& reserved : kReserved) {
    if (subnet.overlaps(reserved))
      return invalid("subnet " + subnet.to_string() + " overlaps with " + reserved.to_string() +
                     ", which is reserved");
  }
  return {};
}

// Searches from the range that contains `first` to the end of the pool.
std::optional<Subnet> first_free_subnet(const state::Draft& draft, const NetworkPlan& plan,
                                        const Subnet& pool, uint32_t first,
                                        Routes routes = Routes::kOfAllNodes) {
  const bool is_chosen = !plan.chosen_pools.empty();
  const uint32_t step = 1u << (32 - plan.prefix_bits);
  // find_overlap() looks at all networks, so skip the ranges that they have.
  std::map<uint32_t, Subnet> used;
  for (const state::Ref<Network>& other : draft.all<Network>())
    used[other->subnet.address] = other->subnet;
  for (uint64_t address = Subnet::around(first, plan.prefix_bits).address; address < pool.last();
       address += step) {
    const Subnet candidate{static_cast<uint32_t>(address), plan.prefix_bits};
    if (const auto other = used.find(candidate.address); other != used.end())
      address = Subnet::around(other->second.last(), plan.prefix_bits).address;
    else if (const auto range = connected_range(draft, candidate, routes))
      address = Subnet::around(range->subnet.last(), plan.prefix_bits).address;
    else if ((is_chosen || !is_near_node(draft, candidate)) &&
             find_overlap(draft, candidate, routes).empty())
      return candidate;
  }
  return std::nullopt;
}

}  // namespace

NetworkPlan network_plan_of(const state::Draft& draft) {
  return draft.cluster() ? draft.cluster()->network_plan : NetworkPlan();
}

Status check_plan(const NetworkPlan& plan) {
  if (plan.data_port < 1024 || plan.data_port > 49151 || plan.data_port == kEncryptedPort)
    return invalid(
        "the data path port must be between 1024 and 49151, and not 4790, which encrypted networks "
        "use");
  if (plan.chosen_pools.size() > kMaxPools)
    return invalid("a cluster can have at most 16 address pools");
  for (const Subnet& pool : plan.pools()) {
    if (pool.prefix_bits < kMinPrefixBits || pool.prefix_bits > 24)
      return invalid("address pool " + pool.to_string() +
                     ": the prefix must be between /8 and /24");
    if (plan.prefix_bits <= pool.prefix_bits || plan.prefix_bits > kMaxPrefixBits)
      return invalid("the subnet size must be between " + std::to_string(pool.prefix_bits + 1) +
                     " and 29 for address pool " + pool.to_string());
    ES_CHECK(check_unreserved(pool));
  }
  return {};
}

// Every task has an address there, so it gets up to a quarter of the first pool.
Subnet choose_ingress(const state::Draft& draft) {
  const NetworkPlan plan = network_plan_of(draft);
  const Subnet pool = plan.pools().front();
  const uint32_t prefix_bits = std::max(kLanPrefixBits, pool.prefix_bits + 2);
  const Subnet last = Subnet::around(pool.last(), prefix_bits);
  std::optional<Subnet> routed;  // the best one if routes cover the whole pool
  for (Subnet range = last; range.address > pool.address;
       range = Subnet::around(range.address - 1, prefix_bits)) {
    if (prefix_bits == kLanPrefixBits && is_near_node(draft, range)) continue;
    if (!connected_range(draft, range)) return range;
    if (!routed) routed = range;
  }
  return routed.value_or(last);
}

Result<Subnet> choose_subnet(const state::Draft& draft, const std::optional<Subnet>& requested) {
  if (requested) {
    if (requested->prefix_bits < kMinPrefixBits || requested->prefix_bits > kMaxPrefixBits)
      return invalid("subnet " + requested->to_string() + ": the prefix must be between /" +
                     std::to_string(kMinPrefixBits) + " and /" + std::to_string(kMaxPrefixBits));
    ES_CHECK(check_unreserved(*requested));
    const std::string conflict = find_overlap(draft, *requested);
    if (conflict.empty()) return *requested;
    return Error{Errc::kConflict,
                 "subnet " + requested->to_string() + " overlaps with " + conflict};
  }
  const NetworkPlan plan = network_plan_of(draft);
  if (plan.chosen_pools.empty()) {
    const auto found = first_free_subnet(draft, plan, plan.pools().front(), kFirstDefaultAddress);
    if (found) return *found;
  }
  for (const Subnet& pool : plan.pools()) {
    if (const auto found = first_free_subnet(draft, plan, pool, pool.address)) return *found;
  }
  // One worker with routes for the whole default pool must not stop each new network. `status` then
  // names that worker and the overlap.
  if (plan.chosen_pools.empty()) {
    const auto found = first_free_subnet(draft, plan, plan.pools().front(), kFirstDefaultAddress,
                                         Routes::kOfManagers);
    if (found) return *found;
  }
  return over_limit("no range is left for another network in " + plan.pools().back().to_string() +
                    "; choose one with --subnet");
}

// The ID of the network is random already. RFC 4193 §3.1 defines the first byte of such ranges.
Result<uint64_t> choose_ipv6_prefix(const state::Draft& draft, const Network& network) {
  if (!network.spec.ipv6) return uint64_t{0};
  const uint64_t requested = network.spec.ipv6_prefix;
  if (requested == 0) return uint64_t{0xfd} << 56 | network.id.bits.high >> 8;
  const std::string text = "subnet " + ipv6_range_text(requested);
  const bool is_unique_local = requested >> 57 == 0xfc >> 1;
  const bool is_global = requested >> 61 == 1;
  if (!is_unique_local && !is_global)
    return invalid(text + " is not for networks; choose a range that begins with fd");
  for (const state::Ref<Network>& other : draft.all<Network>()) {
    if (other->ipv6_prefix == requested)
      return Error{Errc::kConflict, text + " belongs to network " + other->spec.name};
  }
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (std::ranges::count(node->description.connected_ranges, ipv6_range_text(requested)) != 0)
      return Error{Errc::kConflict, text + " overlaps with network " + ipv6_range_text(requested) +
                                        " of node " + node->description.hostname};
  }
  return requested;
}

}  // namespace es::allocator
