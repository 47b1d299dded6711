#pragma once
// Reads what the kernel says through netlink. The messages may have been cut off.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/dataplane/ip_address.h"

namespace es::dataplane {

// An error number; 0: there is none.
int first_error(std::string_view messages);

// A message of nftables is about our table.
bool is_about_table(std::string_view messages);

// A chain of nftables that the kernel calls for packets
struct BaseChain {
  uint8_t family;  // NFPROTO_INET and the like
  std::string table;
  std::string name;
  bool drops_by_policy;
};
// Reads the kernel's list of chains. `hook`: NF_INET_FORWARD and the like.
std::vector<BaseChain> chains_at_hook(std::string_view messages, uint32_t hook);
// A rule in the kernel's list drops or rejects packets without any condition.
bool has_rule_that_drops_all(std::string_view messages);

// Where the routes in a list of the kernel lead. Only usual ones (unicast) count.
std::vector<IpRange> route_destinations(std::string_view messages);

// The devices that were removed, are down, or have lost a route.
std::set<int> damaged_devices(std::string_view messages);

// What a counter of nftables has counted; 0 without one.
uint64_t counted_packets(std::string_view messages);

// The number of a family of generic netlink; 0: there is none.
uint16_t family_number(std::string_view messages);

// What the kernel says about a device of WireGuard
struct WireGuardKeys {
  std::string own;  // public; empty: it has none
  std::set<std::string> peers;
};
WireGuardKeys wireguard_keys(std::string_view messages);

// Which connections to forget (platform/linux/dataplane/flows.h)
struct StaleFlows {
  std::set<uint32_t> tasks;  // that get no more connections; the last 32 bits of their addresses
  std::set<uint16_t> ports;  // of the node, that lead to tasks from now on
  // Tasks on a lost node. Connections of any protocol to which they have not replied yet
  std::set<uint32_t> silent = {};
};

// Returns for each of these connections what identifies it in a request.
std::vector<std::string> find_flows(const StaleFlows& stale, std::string_view messages);

}  // namespace es::dataplane
