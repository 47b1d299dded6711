#include "platform/linux/dataplane/host_addresses.h"

#include <linux/rtnetlink.h>
#include <net/if.h>

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/attributes.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/dataplane/unleased_addresses.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

// Network managers use metrics up to a few millions. The metric also marks the address as ours: a
// DHCP client that replaces the address resets it, whereas a label would stay.
constexpr uint32_t kKeptMetric = 2'000'000'000;

AddressOrigin address_origin(const ParsedMessage<ifaddrmsg>& address) {
  if ((address.body.ifa_flags & IFA_F_PERMANENT) == 0) return AddressOrigin::kLease;
  const auto metric = native<uint32_t>(attribute(address.attributes, IFA_RT_PRIORITY));
  return metric == kKeptMetric ? AddressOrigin::kKept : AddressOrigin::kStatic;
}

Message kept_address_message(uint16_t type, uint16_t flags, const HostAddress& address) {
  ifaddrmsg header{};
  header.ifa_family = AF_INET;
  header.ifa_prefixlen = static_cast<unsigned char>(address.prefix_bits);
  header.ifa_index = if_nametoindex(address.device.c_str());
  Message message(type, flags, header);
  message.add_number(IFA_LOCAL, htonl(address.ip));
  message.add_number(IFA_ADDRESS, htonl(address.ip));
  const Subnet subnet = Subnet::around(address.ip, address.prefix_bits);
  if (subnet.prefix_bits < 31) message.add_number(IFA_BROADCAST, htonl(subnet.last()));
  message.add_number(IFA_RT_PRIORITY, kKeptMetric);
  return message;
}

Message kept_route_message(uint16_t type, uint16_t flags, uint32_t device) {
  rtmsg header{};
  header.rtm_family = AF_INET;
  header.rtm_table = RT_TABLE_MAIN;
  header.rtm_protocol = kRouteProtocol;
  header.rtm_type = RTN_UNICAST;
  header.rtm_flags = RTNH_F_ONLINK;  // a lease may name a gateway outside its subnet
  Message message(type, flags, header);
  message.add_number(RTA_OIF, device);
  message.add_number(RTA_PRIORITY, kKeptMetric);
  return message;
}

struct DeviceRoute {
  Subnet destination;
  uint32_t gateway;  // 0: none
  uint32_t metric;
};

// Returns the IPv4 routes of the main table through a device; none after an error.
std::vector<DeviceRoute> routes_of_device(uint32_t device) {
  std::vector<DeviceRoute> routes;
  const auto take = [&](std::string_view replies) {
    while (const auto route = take_next<rtmsg>(replies)) {
      const auto number = [&](uint16_t type) {
        return native<uint32_t>(attribute(route->attributes, type));
      };
      if (route->type != RTM_NEWROUTE || route->body.rtm_table != RT_TABLE_MAIN) continue;
      if (number(RTA_OIF) != device) continue;
      const Subnet destination{ntohl(number(RTA_DST)), route->body.rtm_dst_len};
      routes.push_back({destination, ntohl(number(RTA_GATEWAY)), number(RTA_PRIORITY)});
    }
  };
  rtmsg header{};
  header.rtm_family = AF_INET;
  Message request(RTM_GETROUTE, NLM_F_DUMP, header);
  request.add_number(RTA_OIF, device);  // only shortens the dump
  static_cast<void>(NetlinkSocket(NETLINK_ROUTE).list(std::move(request), take).ok());
  return routes;
}

// NetworkManager and dhcpcd add the route to a lease's subnet themselves. When they replace our
// address, its route stays beside theirs, with the metric 0. So Wi-Fi could outrank a cable.
Status remove_duplicate_route(uint32_t device, const Subnet& subnet) {
  bool has_ours = false;
  bool has_theirs = false;
  for (const DeviceRoute& route : routes_of_device(device)) {
    if (route.destination == subnet) (route.metric == 0 ? has_ours : has_theirs) = true;
  }
  if (!has_ours || !has_theirs) return {};
  rtmsg header{};
  header.rtm_family = AF_INET;
  header.rtm_table = RT_TABLE_MAIN;
  header.rtm_scope = RT_SCOPE_LINK;
  header.rtm_dst_len = static_cast<unsigned char>(subnet.prefix_bits);
  Message message(RTM_DELROUTE, 0, header);  // of the route with the lowest metric
  message.add_number(RTA_DST, htonl(subnet.address));
  message.add_number(RTA_OIF, device);
  return change_routes(std::move(message), "cannot remove a route");
}

}  // namespace

Result<std::vector<HostAddress>> routable_addresses() {
  ifaddrmsg header{};
  header.ifa_family = AF_INET;
  NetlinkSocket socket(NETLINK_ROUTE);
  ES_TRY(const std::string replies, socket.list(Message(RTM_GETADDR, NLM_F_DUMP, header)));
  std::vector<HostAddress> addresses;
  for (std::string_view rest = replies; const auto one = take_next<ifaddrmsg>(rest);) {
    const uint32_t ip = ntohl(native<uint32_t>(attribute(one->attributes, IFA_LOCAL)));
    if (one->type != RTM_NEWADDR || one->body.ifa_scope >= RT_SCOPE_LINK) continue;
    if (kLinkLocalSubnet.contains(ip) || is_for_tasks(text_attribute(one->attributes, IFA_LABEL)))
      continue;
    char device[IF_NAMESIZE] = {};
    if (if_indextoname(one->body.ifa_index, device) != nullptr)
      addresses.push_back({device, ip, one->body.ifa_prefixlen, address_origin(*one)});
  }
  return addresses;
}

bool is_kept_address(uint32_t ip) {
  return std::ranges::any_of(routable_addresses().value_or({}), [&](const HostAddress& one) {
    return one.ip == ip && one.origin == AddressOrigin::kKept;
  });
}

bool has_dhcp_client(const std::string& device) {
  const auto sockets = os::read_small_file("/proc/net/packet");
  if (!sockets.ok()) return true;
  // These are the columns "Proto" and "Iface". dhcpcd and dhclient use ETH_P_ALL, others ETH_P_IP.
  const std::string index = std::to_string(if_nametoindex(device.c_str())) + " ";
  return sockets->find(" 0800   " + index) != std::string::npos ||
         sockets->find(" 0003   " + index) != std::string::npos;
}

ArpInterface arp_interface_named(const std::string& device) {
  Message request(RTM_GETLINK, 0, ifinfomsg{});
  request.add_text(IFLA_IFNAME, device);
  const std::string reply = NetlinkSocket(NETLINK_ROUTE).list(std::move(request)).value_or("");
  std::string_view rest = reply;
  const auto link = take_next<ifinfomsg>(rest);
  ArpInterface found;
  found.name = device;
  if (!link || link->type != RTM_NEWLINK) return found;
  const std::string_view mac = attribute(link->attributes, IFLA_ADDRESS);
  const bool uses_arp = (link->body.ifi_flags & IFF_NOARP) == 0 && mac.size() == Mac().size();
  const bool is_port = !attribute(link->attributes, IFLA_MASTER).empty();
  if ((link->body.ifi_flags & IFF_RUNNING) == 0 || !uses_arp || is_port) return found;
  found.index = link->body.ifi_index;
  found.mac = read_big_endian(mac);
  return found;
}

// The kernel lists the routes to one destination by their metric.
uint32_t default_gateway_of(const std::string& device) {
  for (const DeviceRoute& route : routes_of_device(if_nametoindex(device.c_str()))) {
    if (route.destination.prefix_bits == 0 && route.metric != kKeptMetric) return route.gateway;
  }
  return 0;
}

Status add_kept_address(const HostAddress& address, uint32_t gateway) {
  // Another lease in this subnet will be a secondary address, which the kernel would otherwise
  // remove together with ours.
  ES_CHECK(os::write_small_file(
      "/proc/sys/net/ipv4/conf/" + address.device + "/promote_secondaries", "1"));
  ES_CHECK(change_routes(kept_address_message(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, address),
                         "cannot add the address"));
  if (gateway == 0) return {};
  Message route = kept_route_message(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_APPEND,
                                     if_nametoindex(address.device.c_str()));
  route.add_number(RTA_GATEWAY, htonl(gateway));
  route.add_number(RTA_PREFSRC, htonl(address.ip));  // so the route ends with the address
  return change_routes(std::move(route), "cannot add the default route");
}

Status remove_kept_address(const std::string& device) {
  const uint32_t index = if_nametoindex(device.c_str());
  if (index == 0) return {};
  // The lease may have had no gateway.
  static_cast<void>(change_routes(kept_route_message(RTM_DELROUTE, 0, index), "").ok());
  ES_TRY(const std::vector<HostAddress> addresses, routable_addresses());
  for (const HostAddress& one : addresses) {
    if (one.device != device) continue;
    if (one.origin == AddressOrigin::kKept)
      return change_routes(kept_address_message(RTM_DELADDR, 0, one), "cannot remove the address");
    if (one.origin == AddressOrigin::kLease)
      ES_CHECK(remove_duplicate_route(index, Subnet::around(one.ip, one.prefix_bits)));
  }
  return {};
}

}  // namespace es::dataplane
