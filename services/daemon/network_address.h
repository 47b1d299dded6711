#pragma once
// Chooses the address on which this node listens, and the address at which other nodes reach it.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/address.h"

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
// wildcard: then the address of the default route's interface, else of another one that is up, else
// of loopback. The default port is that of `listen`. Errors: kInvalid.
Result<SocketAddress> advertised_address(const std::string& requested, const SocketAddress& listen);

// Returns the current address of a node whose last address is `known`. If `requested`, the
// operator's choice, is an address, it is used as it is; an interface is looked up again. If
// `requested` is empty, the known address stays as long as this machine has it. Otherwise, another
// one is chosen, but never loopback: the cable may only be unplugged.
SocketAddress current_address(const SocketAddress& known, const std::string& requested,
                              const SocketAddress& listen);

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

}  // namespace es::daemon
