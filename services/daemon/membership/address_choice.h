#pragma once
// The rules for a machine with several addresses
// (docs/internals/design/networks.md#node-addresses). They depend only on their arguments;
// network_address.h applies them to this machine.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/wire/session.h"

namespace es::daemon {

// An address of an interface that is up.
struct LocalAddress {
  std::string interface;
  std::string ip;
  std::string range;  // around it, such as "192.168.1.0/24"; empty: only itself
  bool has_carrier = true;
  bool has_default_route = false;  // its interface has the one with the lowest metric
  bool is_tunnel = false;          // point-to-point, as that of a VPN
  bool loopback = false;
  bool v6 = false;
  bool is_kept = false;  // without a lease (docs/internals/design/networks.md#node-addresses)

  // False for loopback, and for the bridges of container engines and hypervisors, such as docker0.
  bool is_external() const;
  bool is_link_local() const { return ip.starts_with("169.254."); }  // RFC 3927
  // True if `other` is an IPv4 address in `range`.
  bool is_on_link(const std::string& other) const;
};

// Returns the external IPv4 addresses, the best first. `initial_ip` is the address with which the
// node entered its cluster, `known_ip` the one that it has now; both may be empty. The order is:
// `initial_ip`, its subnet, a carrier, LANs before tunnels before link-local addresses, the default
// route, `known_ip`. A kept address is omitted if another link serves its subnet.
std::vector<LocalAddress> ranked_addresses(std::vector<LocalAddress> addresses,
                                           const std::string& initial_ip = {},
                                           const std::string& known_ip = {});

// Finds the managers that advertise an address on another network, but also have one in the subnet
// of `own_ip`. Returns this address for each advertised one. Linux accepts packets for any of its
// addresses on each interface (the weak host model, RFC 1122 §3.3.4.2), so it serves as a gateway.
std::map<uint32_t, uint32_t> gateways_to(const std::vector<wire::ManagerAddress>& managers,
                                         const std::string& own_ip,
                                         const std::vector<LocalAddress>& addresses);

}  // namespace es::daemon
