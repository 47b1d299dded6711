#include "platform/linux/dataplane/netlink/route.h"

#include <arpa/inet.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/if.h>

#include <utility>

#include "platform/linux/dataplane/names.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

constexpr uint16_t kCreateNew = NLM_F_CREATE | NLM_F_EXCL;
constexpr uint16_t kReplace = NLM_F_CREATE | NLM_F_REPLACE;

std::string_view bytes_of(const Mac& mac) {
  return {reinterpret_cast<const char*>(mac.data()), mac.size()};
}

rtmsg route_header(Family family, unsigned char scope) {
  rtmsg route{};
  route.rtm_family = static_cast<unsigned char>(family);
  route.rtm_table = RT_TABLE_MAIN;
  route.rtm_protocol = kRouteProtocol;
  route.rtm_scope = scope;
  route.rtm_type = RTN_UNICAST;
  return route;
}

void add_route_mtu(Message& message, uint32_t mtu) {
  if (mtu != 0) message.add_nested(RTA_METRICS, [&] { message.add_number(RTAX_MTU, mtu); });
}

}  // namespace

Message create_veth(const VethPair& pair) {
  Message message(RTM_NEWLINK, kCreateNew, ifinfomsg{});
  message.add_text(IFLA_IFNAME, pair.outer);
  message.add(IFLA_ADDRESS, bytes_of(pair.outer_mac));
  message.add_number(IFLA_MTU, pair.mtu);
  message.add_nested(IFLA_LINKINFO, [&] {
    message.add_text(IFLA_INFO_KIND, "veth");
    message.add_nested(IFLA_INFO_DATA, [&] {
      message.add_nested(VETH_INFO_PEER, [&] {
        message.add_body(ifinfomsg{});
        message.add_text(IFLA_IFNAME, pair.inner);
        message.add(IFLA_ADDRESS, bytes_of(pair.inner_mac));
        message.add_number(IFLA_MTU, pair.mtu);
        message.add_number(IFLA_NET_NS_FD, pair.inner_namespace);
      });
    });
  });
  return message;
}

Message delete_device(const std::string& name) {
  Message message(RTM_DELLINK, 0, ifinfomsg{});
  message.add_text(IFLA_IFNAME, name);
  return message;
}

Message bring_up(int device) {
  ifinfomsg link{};
  link.ifi_index = device;
  link.ifi_flags = link.ifi_change = IFF_UP;
  return Message(RTM_NEWLINK, 0, link);
}

Message set_mtu(int device, uint32_t mtu) {
  ifinfomsg link{};
  link.ifi_index = device;
  Message message(RTM_NEWLINK, 0, link);
  message.add_number(IFLA_MTU, mtu);
  return message;
}

Message add_address(int device, const IpAddress& address, uint8_t prefix_bits) {
  ifaddrmsg header{};
  header.ifa_family = static_cast<unsigned char>(address.family);
  header.ifa_prefixlen = prefix_bits == 0 ? address.bits() : prefix_bits;
  // The cluster allocates the address, so duplicate address detection is not needed.
  if (address.family == Family::kIpv6) header.ifa_flags = IFA_F_NODAD;
  header.ifa_index = static_cast<uint32_t>(device);
  Message message(RTM_NEWADDR, kReplace, header);
  message.add(IFA_LOCAL, address.bytes());
  message.add(IFA_ADDRESS, address.bytes());
  if (prefix_bits == 0) return message;
  message.add_number(IFA_FLAGS, uint32_t{header.ifa_flags} | IFA_F_NOPREFIXROUTE);
  if (address.family == Family::kIpv6) return message;
  // Without this, getifaddrs(3) names the address itself, and libcoap 4.3.4 then takes each request for
  // a broadcast. The two longest prefixes have no broadcast address of their own (RFC 3021).
  const uint32_t broadcast =
      prefix_bits > 30 ? INADDR_BROADCAST : Subnet::around(address.last, prefix_bits).last();
  message.add(IFA_BROADCAST, IpAddress(broadcast).bytes());
  return message;
}

Message add_neighbour(int device, const IpAddress& address, const Mac& mac) {
  ndmsg header{};
  header.ndm_family = static_cast<unsigned char>(address.family);
  header.ndm_ifindex = device;
  header.ndm_state = NUD_PERMANENT;
  Message message(RTM_NEWNEIGH, kReplace, header);
  message.add(NDA_DST, address.bytes());
  message.add(NDA_LLADDR, bytes_of(mac));
  return message;
}

Message add_route(int device, const IpAddress& destination, const std::optional<IpAddress>& source,
                  uint32_t mtu) {
  rtmsg header = route_header(destination.family, RT_SCOPE_LINK);
  header.rtm_dst_len = destination.bits();
  Message message(RTM_NEWROUTE, kReplace, header);
  if (source) message.add(RTA_PREFSRC, source->bytes());
  message.add(RTA_DST, destination.bytes());
  message.add_number(RTA_OIF, device);
  add_route_mtu(message, mtu);
  return message;
}

Message add_route(int device, const IpRange& range, const IpAddress& gateway,
                  const IpAddress& source, uint32_t mtu) {
  rtmsg header = route_header(range.first.family, RT_SCOPE_UNIVERSE);
  header.rtm_dst_len = range.prefix_bits;
  Message message(RTM_NEWROUTE, kReplace, header);
  message.add(RTA_DST, range.first.bytes());
  message.add(RTA_GATEWAY, gateway.bytes());
  message.add(RTA_PREFSRC, source.bytes());
  message.add_number(RTA_OIF, device);
  add_route_mtu(message, mtu);
  return message;
}

Message with_locked_mtu(Message route, uint32_t mtu) {
  route.add_nested(RTA_METRICS, [&] {
    route.add_number(RTAX_LOCK, uint32_t{1} << RTAX_MTU);
    route.add_number(RTAX_MTU, mtu);
  });
  return route;
}

Message add_shadowed_route(int device, const IpRange& range) {
  constexpr uint32_t kShadowedMetric = 65'535;
  rtmsg header = route_header(range.first.family, RT_SCOPE_LINK);
  header.rtm_dst_len = range.prefix_bits;
  Message message(RTM_NEWROUTE, kReplace, header);
  message.add(RTA_DST, range.first.bytes());
  message.add_number(RTA_OIF, device);
  message.add_number(RTA_PRIORITY, kShadowedMetric);
  return message;
}

Message remove_route(const IpAddress& destination) {
  rtmsg header{};
  header.rtm_family = static_cast<unsigned char>(destination.family);
  header.rtm_table = RT_TABLE_MAIN;
  header.rtm_dst_len = destination.bits();
  header.rtm_scope = RT_SCOPE_NOWHERE;  // any
  Message message(RTM_DELROUTE, 0, header);
  message.add(RTA_DST, destination.bytes());
  return message;
}

Message create_vxlan(const VxlanDevice& tunnel) {
  Message message(RTM_NEWLINK, kCreateNew, ifinfomsg{});
  message.add_text(IFLA_IFNAME, tunnel.name);
  message.add(IFLA_ADDRESS, bytes_of(tunnel.vtep.mac));
  message.add_number(IFLA_MTU, tunnel.mtu);
  message.add_nested(IFLA_LINKINFO, [&] {
    message.add_text(IFLA_INFO_KIND, "vxlan");
    message.add_nested(IFLA_INFO_DATA, [&] {
      message.add_number(IFLA_VXLAN_ID, tunnel.vtep.vni);
      message.add_number(IFLA_VXLAN_PORT, htons(tunnel.vtep.port));
      message.add_number(IFLA_VXLAN_LOCAL, htonl(tunnel.local));
      message.add_number(IFLA_VXLAN_LEARNING, uint8_t{0});
    });
  });
  return message;
}

Message create_wireguard(const std::string& name) {
  Message message(RTM_NEWLINK, kCreateNew, ifinfomsg{});
  message.add_text(IFLA_IFNAME, name);
  message.add_nested(IFLA_LINKINFO, [&] { message.add_text(IFLA_INFO_KIND, "wireguard"); });
  return message;
}

namespace {

Message fdb_entry(uint16_t type, uint16_t flags, int device, const Mac& mac, uint32_t address) {
  ndmsg header{};
  header.ndm_family = AF_BRIDGE;
  header.ndm_ifindex = device;
  header.ndm_state = NUD_PERMANENT;
  header.ndm_flags = NTF_SELF;
  Message message(type, flags, header);
  message.add(NDA_LLADDR, bytes_of(mac));
  message.add_number(NDA_DST, htonl(address));
  return message;
}

}  // namespace

Message add_fdb_entry(int device, const Mac& mac, uint32_t address) {
  return fdb_entry(RTM_NEWNEIGH, kReplace, device, mac, address);
}

Message remove_fdb_entry(int device, const Mac& mac, uint32_t address) {
  return fdb_entry(RTM_DELNEIGH, 0, device, mac, address);
}

Message add_tunnel_route(int device, const IpAddress& destination, const IpAddress& node) {
  rtmsg header = route_header(destination.family, RT_SCOPE_UNIVERSE);
  header.rtm_dst_len = destination.bits();
  header.rtm_flags = RTNH_F_ONLINK;
  Message message(RTM_NEWROUTE, kReplace, header);
  message.add(RTA_DST, destination.bytes());
  message.add(RTA_GATEWAY, node.bytes());
  message.add_number(RTA_OIF, device);
  return message;
}

Message add_default_route(int device, const IpAddress& gateway,
                          const std::optional<IpAddress>& source, uint32_t mtu) {
  Message message(RTM_NEWROUTE, kReplace, route_header(gateway.family, RT_SCOPE_UNIVERSE));
  message.add(RTA_GATEWAY, gateway.bytes());
  message.add_number(RTA_OIF, device);
  if (source) message.add(RTA_PREFSRC, source->bytes());
  add_route_mtu(message, mtu);
  return message;
}

Message add_ipv6_loopback(int device) { return add_local_route(device, IpAddress(0, 1)); }

Message add_local_route(int device, const IpAddress& address) {
  rtmsg header = route_header(address.family, RT_SCOPE_HOST);
  header.rtm_table = RT_TABLE_LOCAL;
  header.rtm_type = RTN_LOCAL;
  header.rtm_dst_len = address.bits();
  Message message(RTM_NEWROUTE, kReplace, header);
  message.add(RTA_DST, address.bytes());
  message.add_number(RTA_OIF, device);
  // The route of the loopback device comes first. Two with the same priority would replace each
  // other.
  constexpr int kBaseMetric = 2'048;
  message.add_number(RTA_PRIORITY, kBaseMetric + device);
  return message;
}

Status change_routes(std::vector<Message> messages, std::string_view what) {
  NetlinkSocket socket(NETLINK_ROUTE);
  return socket.request(std::move(messages), what);
}

Status change_routes(Message message, std::string_view what) {
  return change_routes(std::vector{std::move(message)}, what);
}

std::vector<IpRange> routes_through(const std::string& device, RouteTables tables) {
  const auto index = static_cast<int>(if_nametoindex(device.c_str()));
  std::vector<IpRange> ranges;
  const auto take = [&](std::string_view replies) {
    for (const IpRange& range : route_destinations(replies, index, tables)) ranges.push_back(range);
  };
  NetlinkSocket socket(NETLINK_ROUTE);
  if (index == 0) return ranges;
  for (const Family family : kFamilies) {
    rtmsg header{};
    header.rtm_family = static_cast<unsigned char>(family);
    Message message(RTM_GETROUTE, NLM_F_DUMP, header);
    message.add_number(RTA_OIF, index);  // only shortens the dump
    static_cast<void>(socket.list(std::move(message), take).ok());
  }
  return ranges;
}

Status prepare_device(const std::string& device, bool has_ipv6) {
  const std::string settings = "/proc/sys/net/";
  const std::string ipv6 = settings + "ipv6/conf/" + device + "/";
  if (os::exists(ipv6)) {
    // The device has only the addresses that we give it, and ignores router advertisements.
    constexpr const char* kNoAddress = "1";
    ES_CHECK(os::write_small_file(ipv6 + "addr_gen_mode", kNoAddress));
    ES_CHECK(os::write_small_file(ipv6 + "accept_ra", "0"));
    ES_CHECK(os::write_small_file(ipv6 + "disable_ipv6", has_ipv6 ? "0" : "1"));
  }
  // Packets may come from another node than the one to which the route to their source leads. With
  // 2, the kernel accepts this, also if the setting for all devices is 1.
  ES_CHECK(os::write_small_file(settings + "ipv4/conf/" + device + "/rp_filter", "2"));
  // The device has inherited this, but a network manager may have reset it.
  ES_CHECK(os::write_small_file(settings + "ipv4/conf/" + device + "/forwarding", "1"));
  // Programs of the node use published ports from 127.0.0.1.
  return os::write_small_file(settings + "ipv4/conf/" + device + "/route_localnet", "1");
}

}  // namespace es::dataplane
