#include "services/daemon/network_address.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <sys/socket.h>

#include <algorithm>
#include <bit>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "core/base/big_endian.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"
#include "core/model/limits.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/transport/native_address.h"
#include "platform/linux/transport/probes.h"

namespace es::daemon {

namespace {

struct LocalAddress {
  std::string interface;
  std::string ip;
  std::string range;  // around it; empty: only itself
  bool loopback = false;
  bool v6 = false;
  bool has_carrier = false;
};

// The network behind an interface, with the address `ip`. Nearly all IPv6 networks have /64 ranges.
std::string range_around(const std::string& ip, const sockaddr* mask) {
  if (const auto bytes = parse_ipv6(ip))
    return ipv6_range_text(read_big_endian(std::string_view(*bytes).substr(0, 8)));
  const auto address = parse_ipv4(ip);
  const auto bits = parse_ipv4(mask != nullptr ? transport::from_native(mask).ip : "");
  if (!address || !bits || *bits == UINT32_MAX) return {};
  return Subnet::around(*address, static_cast<uint32_t>(std::popcount(*bits))).to_string();
}

std::vector<LocalAddress> local_addresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(list, freeifaddrs);
  std::vector<LocalAddress> found;
  for (const ifaddrs* one = list; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || (one->ifa_flags & IFF_UP) == 0) continue;
    if (dataplane::is_for_tasks(one->ifa_name)) continue;  // other nodes do not reach it
    const std::string ip = transport::from_native(one->ifa_addr).ip;
    // A link-local address needs a zone, which differs on each node
    if (ip.empty() || ip.starts_with("fe80:")) continue;
    found.push_back({one->ifa_name, ip, range_around(ip, one->ifa_netmask),
                     (one->ifa_flags & IFF_LOOPBACK) != 0, one->ifa_addr->sa_family == AF_INET6,
                     (one->ifa_flags & IFF_RUNNING) != 0});
  }
  return found;
}

std::string interface_of_default_route() {
  const auto routes = os::read_small_file("/proc/net/route");
  if (!routes.ok()) return {};
  // "Iface\tDestination\tGateway…", the numbers in hexadecimal.
  const size_t found = routes->find("\t00000000\t");
  if (found == std::string::npos) return {};
  const size_t begin = routes->rfind('\n', found) + 1;
  const std::string interface = routes->substr(begin, found - begin);
  // The second column is the destination. In the third, the same zeros mean "no gateway".
  return interface.find('\t') == std::string::npos ? interface : std::string();
}

// Rank of an address if the operator did not choose one; lower is better.
int rank(const LocalAddress& address, const std::string& default_interface) {
  if (address.loopback) return 4;
  if (address.v6) return 3;  // LAN discovery and most Pi networks are IPv4
  return address.interface == default_interface ? 1 : 2;
}

// An address or the name of an interface, with or without a port. Errors: kInvalid.
Result<SocketAddress> resolve(const std::string& requested, uint16_t default_port,
                              const std::vector<LocalAddress>& addresses) {
  const size_t colon = requested.find(':');
  const std::string name = requested.substr(0, colon);
  for (const LocalAddress& address : addresses) {
    if (address.interface != name) continue;
    if (colon == std::string::npos) return SocketAddress{address.ip, default_port};
    return SocketAddress::parse(
        (address.v6 ? "[" + address.ip + "]" : address.ip) + requested.substr(colon), default_port);
  }
  if (is_numeric_ip(name) || requested.starts_with('[') || is_numeric_ip(requested))
    return SocketAddress::parse(requested, default_port);
  return invalid("\"" + requested + "\" is neither an IP address nor an interface of this machine");
}

// Empty for a default route, which VPNs also write as two halves, and for a single host: a VPN may
// add and remove one for each of its peers.
std::string routed_range(const dataplane::IpRange& route) {
  constexpr uint64_t kLinkLocal = uint64_t{0xfe80} << 48;
  const auto& [first, bits] = route;
  if (first.family == dataplane::Family::kIpv6)
    return bits == 64 && first.prefix != kLinkLocal ? ipv6_range_text(first.prefix) : "";
  return bits >= 8 && bits < 32 ? Subnet{first.last, bits}.to_string() : "";
}

}  // namespace

bool is_wildcard(const SocketAddress& address) {
  return address.ip.empty() || address.ip == "0.0.0.0" || address.ip == "::";
}

Result<SocketAddress> parse_listen_address(const std::string& text, uint16_t default_port) {
  // Docker's client always sends its default.
  if (text.empty() || text == "0.0.0.0:2377") return SocketAddress();
  return resolve(text.starts_with(':') ? "0.0.0.0" + text : text, default_port, local_addresses());
}

Status check_listen(const SocketAddress& control, uint16_t gossip_port) {
  ES_CHECK(transport::try_to_bind(control, SOCK_STREAM));
  ES_CHECK(transport::try_to_bind({control.ip, gossip_port}, SOCK_DGRAM));
  return transport::try_to_bind({control.ip, gossip_port}, SOCK_STREAM);
}

Result<SocketAddress> advertised_address(const std::string& requested,
                                         const SocketAddress& listen) {
  if (requested.empty() && !is_wildcard(listen)) return listen;
  const std::vector<LocalAddress> addresses = local_addresses();
  if (!requested.empty()) {
    ES_TRY(SocketAddress address, resolve(requested, listen.port, addresses));
    if (is_wildcard(address))
      return invalid(
          "advertise address must be a non-zero IP address or network interface (with optional "
          "port number)");
    return address;
  }
  const std::string default_interface = interface_of_default_route();
  const LocalAddress* best = nullptr;
  for (const LocalAddress& address : addresses) {
    if (best == nullptr || rank(address, default_interface) < rank(*best, default_interface))
      best = &address;
  }
  if (best == nullptr)
    return invalid("this machine has no network address; set one with --advertise-addr");
  return SocketAddress{best->ip, listen.port};
}

SocketAddress current_address(const SocketAddress& known, const std::string& requested,
                              const SocketAddress& listen) {
  const std::vector<LocalAddress> addresses = local_addresses();
  const bool is_here = std::any_of(addresses.begin(), addresses.end(),
                                   [&](const auto& one) { return one.ip == known.ip; });
  if (requested.empty() && is_here) return known;
  auto current = advertised_address(requested, listen);
  if (!current.ok() ||
      (requested.empty() && (current->ip.starts_with("127.") || current->ip == "::1")))
    return known;
  return *current;
}

bool has_link(const std::string& own_ip, const std::vector<SocketAddress>& peers) {
  if (own_ip.starts_with("127.")) return true;  // interfaces list only 127.0.0.1
  std::set<std::string> usable;
  bool is_here = false;
  for (const LocalAddress& address : local_addresses()) {
    if (address.ip == own_ip && address.has_carrier) return true;
    is_here = is_here || address.ip == own_ip;
    if (address.has_carrier && !address.loopback) usable.insert(address.ip);
  }
  if (!is_here) return !usable.empty();
  return std::ranges::any_of(peers, [&](const SocketAddress& peer) {
    return usable.contains(transport::source_ip_for(peer));
  });
}

std::vector<std::string> connected_ranges() {
  std::set<std::string> ranges;
  const auto add = [&](const std::string& range) {
    if (!range.empty() && ranges.size() < kMaxConnectedRanges) ranges.insert(range);
  };
  std::set<std::string> interfaces;
  for (const LocalAddress& address : local_addresses()) {
    if (address.loopback) continue;
    add(address.range);  // first, because a VPN may have many routes
    interfaces.insert(address.interface);
  }
  for (const std::string& interface : interfaces) {
    for (const dataplane::IpRange& route : dataplane::routes_through(interface))
      add(routed_range(route));
  }
  return {ranges.begin(), ranges.end()};
}

std::vector<std::string> own_addresses() {
  std::set<std::string> addresses;
  for (const LocalAddress& address : local_addresses()) {
    if (!address.loopback && addresses.size() < kMaxConnectedRanges) addresses.insert(address.ip);
  }
  return {addresses.begin(), addresses.end()};
}

}  // namespace es::daemon
