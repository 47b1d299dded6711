#pragma once
// Messages that change network devices, addresses, neighbours and routes. See rtnetlink(7).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/tunnel_end.h"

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
// For this address only, without a range.
Message add_address(int device, const IpAddress& address);
// The device needs not ask who has the address.
Message add_neighbour(int device, const IpAddress& address, const Mac& mac);
// To a single address behind the device.
Message add_route(int device, const IpAddress& destination);
// To a range behind the gateway. Packets get this source address, and are not larger than `mtu`.
Message add_route(int device, const IpRange& range, const IpAddress& gateway,
                  const IpAddress& source, uint32_t mtu);
Message remove_route(const IpAddress& destination);

// A device that sends packets to other nodes in UDP (VXLAN, RFC 7348). It learns nothing: the
// functions below say where each node is.
struct Tunnel {
  std::string name;
  TunnelEnd end;
  uint32_t mtu;
  uint32_t local;  // address of this node
};
Message create_tunnel(const Tunnel& tunnel);
// A device that encrypts packets to other nodes (platform/linux/dataplane/netlink/wireguard.h).
Message create_wireguard(const std::string& name);
// The node with this MAC in the tunnel is at `address`.
Message add_tunnel_end(int device, const Mac& mac, uint32_t address);
Message remove_tunnel_end(int device, const Mac& mac, uint32_t address);
// To a single address behind a node in the tunnel.
Message add_tunnel_route(int device, const IpAddress& destination, const IpAddress& node);
// Of all other packets. There must be a route to the gateway. `source`: the usual source address;
// nothing: the first one of the device.
Message add_default_route(int device, const IpAddress& gateway,
                          const std::optional<IpAddress>& source = {});

// Lets packets from the device go to ::1, as route_localnet does for 127.0.0.0/8: programs of the
// node use published ports from there. The kernel still drops packets that were sent to or from
// ::1.
Message add_ipv6_loopback(int device);

// Sends the messages of this file to the kernel. Errors: as NetlinkSocket::request().
Status change_routes(std::vector<Message> messages, std::string_view what);
Status change_routes(Message message, std::string_view what);

// Where the routes through a device lead, in all routing tables. Empty after an error.
std::vector<IpRange> routes_through(const std::string& device);

// Settings for the devices of tasks and of the tunnel, before they are up. Errors: kNotFound, kIo.
Status prepare_device(const std::string& device, bool has_ipv6);

}  // namespace es::dataplane
