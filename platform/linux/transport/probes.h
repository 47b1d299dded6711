#pragma once
// Network checks, mostly for `edgeswarm doctor`. All but the first two block.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/address.h"

namespace es::transport {

// Checks that a socket can be bound to the address. `type`: SOCK_STREAM or SOCK_DGRAM. Errors:
// kInvalid; kIo if the port is in use, or the address is not one of this machine.
Status try_to_bind(const SocketAddress& address, int type);

// Returns the address of this machine from which packets to `peer` would be sent; empty without a
// route. Sends nothing.
std::string source_ip_for(const SocketAddress& peer);

// Opens TCP connections to all addresses at once, and closes them. Returns one status for each
// address: kInvalid, kIo, kTimeout.
std::vector<Status> try_to_connect(const std::vector<SocketAddress>& addresses, Duration timeout);

struct AddressConflict {
  std::string ip;
  std::string mac;  // "dc:a6:32:01:02:03"
};
// Finds other machines that use an address of lan_interfaces() with ARP probes (RFC 5227 §2.1.1).
// Takes about a second. Errors: kIo, for example without CAP_NET_RAW.
Result<std::vector<AddressConflict>> find_address_conflicts();

}  // namespace es::transport
