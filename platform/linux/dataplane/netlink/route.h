#pragma once
// Messages that change network devices, addresses, neighbours and routes. See rtnetlink(7).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/vtep.h"

namespace es::dataplane {

// A pair of virtual devices: what one sends, the other receives. The inner one is in the namespace
// with this descriptor.
struct VethPair {
  uint32_t mtu = 1500;  // bytes of a packet
  std::string outer;
  Mac outer_mac;
  std::string inner;
  Mac inner_mac;
  int inner_namespace = -1;
};
Message create_veth(const VethPair& pair);

Message delete_device(const std::string& name);
Message bring_up(int device);
Message set_mtu(int device, uint32_t mtu);
// Adds an address, but no route for its prefix. `prefix_bits`: 0 for a host address (/32 or /128),
// which gets no broadcast address.
Message add_address(int device, const IpAddress& address, uint8_t prefix_bits = 0);
// A permanent neighbour entry, so that the device needs no ARP or NDP.
Message add_neighbour(int device, const IpAddress& address, const Mac& mac);
// A host route through the device. `source`: the preferred source address, which must be local.
// `mtu`: in bytes; 0: that of the device.
Message add_route(int device, const IpAddress& destination,
                  const std::optional<IpAddress>& source = {}, uint32_t mtu = 0);
// A route to `range` through the gateway. Packets get this source address, and are not larger than
// `mtu`.
Message add_route(int device, const IpRange& range, const IpAddress& gateway,
                  const IpAddress& source, uint32_t mtu);
// A route without a gateway, whose metric lets every other route to `range` go first.
Message add_shadowed_route(int device, const IpRange& range);
Message remove_route(const IpAddress& destination);

// A VXLAN device (RFC 7348). Learning is off: add_fdb_entry() says where each node is.
struct VxlanDevice {
  std::string name;
  Vtep vtep;
  uint32_t mtu;
  uint32_t local;  // address of this node
};
Message create_vxlan(const VxlanDevice& tunnel);
// A device that encrypts packets to other nodes (platform/linux/dataplane/netlink/wireguard.h).
Message create_wireguard(const std::string& name);
// A forwarding database entry: the VTEP with this MAC is at `address`.
Message add_fdb_entry(int device, const Mac& mac, uint32_t address);
Message remove_fdb_entry(int device, const Mac& mac, uint32_t address);
// A host route through a node in the tunnel.
Message add_tunnel_route(int device, const IpAddress& destination, const IpAddress& node);
// Gives a new route an MTU that may exceed that of its device, and that the kernel never lowers.
Message with_locked_mtu(Message route, uint32_t mtu);
// The default route. There must be a route to the gateway. `source`: the preferred source address;
// nothing: the first one of the device. `mtu`: as above.
Message add_default_route(int device, const IpAddress& gateway,
                          const std::optional<IpAddress>& source = {}, uint32_t mtu = 0);

// Makes the address local for as long as the device exists. Unlike with add_address(), no program
// finds it among the addresses of interfaces.
Message add_local_route(int device, const IpAddress& address);
// Lets packets from the device go to ::1, as route_localnet does for 127.0.0.0/8: programs of the
// node use published ports from there. The kernel still drops packets that were sent to or from
// ::1.
Message add_ipv6_loopback(int device);

// Sends the messages of this file to the kernel. Errors: kNotFound, kConflict, kUnsupported, kIo.
Status change_routes(std::vector<Message> messages, std::string_view what);
Status change_routes(Message message, std::string_view what);

// The destinations of the routes through a device. Empty after an error.
std::vector<IpRange> routes_through(const std::string& device,
                                    RouteTables tables = RouteTables::kAll);

// Sets the sysctls of a task or tunnel device, before it is up. Errors: kNotFound, kIo.
Status prepare_device(const std::string& device, bool has_ipv6);

}  // namespace es::dataplane
