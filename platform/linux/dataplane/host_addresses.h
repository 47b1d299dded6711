#pragma once
// The routable IPv4 addresses of the host, and where each has come from. The kernel is the only
// source, so this works with any network manager, and over a restart of the daemon.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/dataplane/arp_socket.h"

namespace es::dataplane {

enum class AddressOrigin {
  kStatic,
  kLease,  // it has a limited lifetime
  kKept,   // add_kept_address() has added it
};

struct HostAddress {
  std::string device;
  uint32_t ip = 0;
  uint32_t prefix_bits = 0;
  AddressOrigin origin = AddressOrigin::kStatic;
};

// Omits loopback and link-local addresses, the floating one, and the devices of tasks. Errors: kIo.
Result<std::vector<HostAddress>> routable_addresses();

// True if `ip` is an address of this host with the origin kKept.
bool is_kept_address(uint32_t ip);

// False if no program can be asking for a lease on the device. A DHCP client without a lease needs
// a packet socket; a sniffer also has one.
bool has_dhcp_client(const std::string& device);

// Returns the name, index and MAC address of a device. The index is 0 if the device is absent, has
// no carrier, does not use ARP, or is a port of a bridge or bond.
ArpInterface arp_interface_named(const std::string& device);

// Returns the gateway of the device's best default route, except that of a kept address; 0: none.
uint32_t default_gateway_of(const std::string& device);

// Adds an address, with routes that rank below all others. `gateway` may be 0. If a DHCP client
// assigns the same address later, it becomes a lease without a gap. Errors: kConflict if the device
// has the address, kNotFound, kIo.
Status add_kept_address(const HostAddress& address, uint32_t gateway);
// Removes what is left of add_kept_address() on a device, and never a lease. Errors: kIo.
Status remove_kept_address(const std::string& device);

}  // namespace es::dataplane
