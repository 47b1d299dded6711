#pragma once
// Parses netlink replies and notifications of the kernel. The messages may be truncated.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "platform/linux/dataplane/ip_address.h"

namespace es::dataplane {

// Returns the errno of the first NLMSG_ERROR; 0: none. EPROTO for a malformed message.
int first_error(std::string_view messages);

// True if an nftables message is about our table.
bool is_about_table(std::string_view messages);

// True if an nftables message is about another table than ours.
bool is_about_foreign_table(std::string_view messages);

// True if a notification is about a routing rule, or about a route that does not lead to tasks, or
// if the device of the probe namespace is removed, is down, or has lost its route. `name_of`
// returns the name of a device; empty if it is gone.
bool may_affect_data_paths(std::string_view messages,
                           const std::function<std::string(int device)>& name_of);

// An nftables chain that is attached to a hook.
struct BaseChain {
  uint8_t family;  // NFPROTO_INET and the like
  std::string table;
  std::string name;
  bool drops_by_policy;
};
// Parses a dump of chains. `hook`: NF_INET_FORWARD and the like.
std::vector<BaseChain> chains_at_hook(std::string_view messages, uint32_t hook);
// True if a rule in a dump drops or rejects packets without any condition.
bool has_rule_that_drops_all(std::string_view messages);

enum class RouteTables { kMain, kAll };
// The destinations of the unicast routes in a dump that are in `tables`, and lead through the
// device with this index.
std::vector<IpRange> route_destinations(std::string_view messages, int device, RouteTables tables);

// The devices that were removed, are down, or have lost a route.
std::set<int> failed_devices(std::string_view messages);

// True if a notification is about an address other than the floating one, which is renewed every
// second.
bool is_about_own_address(std::string_view messages);

// True if is_about_own_address(), or if a notification is about a device that is not for tasks.
bool is_about_host_interface(std::string_view messages);

// The packets of an nftables counter; 0 without one.
uint64_t counted_packets(std::string_view messages);

// The ID of a generic netlink family; 0: there is none.
uint16_t generic_family_id(std::string_view messages);

// The public keys of a WireGuard device.
struct WireGuardKeys {
  std::string own;  // public; empty: it has none
  std::set<std::string> peers;
  std::map<std::string, int64_t> last_handshakes_s;  // by peer, since 1970; 0: none
};
WireGuardKeys wireguard_keys(std::string_view messages);

// Selects the conntrack entries to change (platform/linux/dataplane/conntrack.h). Addresses are
// given by their last 32 bits.
struct ConntrackFilter {
  std::set<uint32_t> backends;  // UDP flows to these removed backends
  std::set<uint16_t> ports;     // UDP flows to these newly published ports
  // Unreplied flows of any protocol to these tasks, whose node is lost.
  std::set<uint32_t> unreplied = {};
  std::set<uint32_t> tasks = {};           // all flows to these tasks
  std::set<uint32_t> clients = {};         // all flows from these tasks
  std::set<uint32_t> static_sources = {};  // UDP flows whose source was translated to these
  // UDP flows from or to these addresses and ports of tasks, before any translation on this node.
  std::set<std::pair<uint32_t, uint16_t>> task_ports = {};
};

// Returns the original tuple (CTA_TUPLE_ORIG) of each matching entry in a conntrack dump.
std::vector<std::string> find_conntrack_entries(const ConntrackFilter& stale,
                                                std::string_view messages);

}  // namespace es::dataplane
