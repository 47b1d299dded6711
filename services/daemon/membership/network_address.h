#pragma once
// Chooses the address on which this node listens, and the address at which other nodes reach it.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/address.h"
#include "core/wire/join.h"

namespace es::daemon {

bool is_wildcard(const SocketAddress& address);

// Parses `--listen-addr`: an address or the name of an interface, each with or without ":PORT", or
// only ":PORT". Returns an empty address for an empty text, and for the default that Docker's
// client always sends. Errors: kInvalid.
Result<SocketAddress> parse_listen_address(const std::string& text, uint16_t default_port);

// Checks that a member can listen on these ports. Errors: kIo.
Status check_listen(const SocketAddress& control, uint16_t gossip_port);

// Returns the address at which other nodes reach this one. `requested` is an address or the name of
// an interface, with or without ":PORT". If it is empty, returns `listen`, unless that is a
// wildcard: then the first of ranked_addresses(), else that of loopback. The default port is that
// of `listen`. Errors: kInvalid, also if `listen` does not cover the requested address of this
// machine, and if nothing is requested on a LAN with only IPv6.
Result<SocketAddress> advertised_address(const std::string& requested, const SocketAddress& listen);

// Returns the address that a member should have now. An address that the operator chose is used as
// it is; an interface is looked up again. Otherwise, it is the first of ranked_addresses(), so a
// fallback ends when the initial address or its subnet is back. Without a usable address, the last
// one stays: the cable may only be unplugged.
SocketAddress current_address(const wire::Membership& self, const SocketAddress& listen);

// True if this machine has `ip` as a DHCP lease, or keeps it after one.
bool is_leased(const std::string& ip);

// Returns `requested`, as for advertised_address(), with the name of the interface in place of a
// leased address. The node then follows the lease.
std::string following_lease(const std::string& requested);

// True if the system has given a link a lease or a static address. A kept or link-local address
// does not count: a board has those even if its DHCP client is broken.
bool has_configured_address();

// Leaves room for other managers in a join token.
constexpr size_t kMaxOtherAddresses = 3;
// Returns where else a node that listens on a wildcard can be reached: its external IPv4 addresses
// with a carrier, except `advertised`, whose port they get.
std::vector<SocketAddress> other_addresses(const SocketAddress& advertised);

// Moves the addresses in the subnets of this machine to the front, and otherwise keeps the order.
void prefer_on_link(std::vector<SocketAddress>& peers);

// gateways_to() of address_choice.h, with the addresses of this machine.
std::map<uint32_t, uint32_t> gateways_to(const std::vector<wire::ManagerAddress>& managers,
                                         const std::string& own_ip);

// True if the interface with the node's address `own_ip` has a carrier, or the route to one of
// `peers` uses another one that has. If no interface has `own_ip`, as behind NAT or after the end
// of a lease, any interface with a carrier and an address counts. Loopback always has a link.
bool has_link(const std::string& own_ip, const std::vector<SocketAddress>& peers);

// Returns the networks that this machine has routes to, such as "192.168.1.0/24" and
// "2001:db8::/64"; at most kMaxConnectedRanges.
std::vector<std::string> connected_ranges();
// Returns this machine's addresses, except loopback and link-local ones; at most
// kMaxConnectedRanges.
std::vector<std::string> own_addresses();
// Counts the addresses that no other machine reaches, such as those of Docker's bridges.
size_t count_host_only_addresses();

}  // namespace es::daemon
