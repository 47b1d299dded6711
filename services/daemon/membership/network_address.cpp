#include "services/daemon/membership/network_address.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <sys/socket.h>

#include <algorithm>
#include <bit>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "core/base/big_endian.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"
#include "core/model/limits.h"
#include "platform/linux/dataplane/host_addresses.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/transport/native_address.h"
#include "platform/linux/transport/probes.h"
#include "services/daemon/membership/address_choice.h"

namespace es::daemon {

namespace {

constexpr const char* kLoopbackIp = "127.0.0.1";

// The network behind an interface, with the address `ip`. Nearly all IPv6 networks have /64 ranges.
std::string range_around(const std::string& ip, const sockaddr* mask) {
  if (const auto bytes = parse_ipv6(ip))
    return ipv6_range_text(read_big_endian(std::string_view(*bytes).substr(0, 8)));
  const auto address = parse_ipv4(ip);
  const auto bits = parse_ipv4(mask != nullptr ? transport::from_native(mask).ip : "");
  if (!address || !bits || *bits == UINT32_MAX) return {};
  return Subnet::around(*address, static_cast<uint32_t>(std::popcount(*bits))).to_string();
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

std::vector<LocalAddress> local_addresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(list, freeifaddrs);
  std::vector<LocalAddress> found;
  for (const ifaddrs* one = list; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || (one->ifa_flags & IFF_UP) == 0) continue;
    if (dataplane::is_for_tasks(one->ifa_name)) continue;  // other nodes do not reach it
    if (dataplane::is_floating_label(one->ifa_name)) continue;
    const std::string ip = transport::from_native(one->ifa_addr).ip;
    // A link-local address needs a zone, which differs on each node
    if (ip.empty() || ip.starts_with("fe80:")) continue;
    found.push_back({.interface = one->ifa_name,
                     .ip = ip,
                     .range = range_around(ip, one->ifa_netmask),
                     .has_carrier = (one->ifa_flags & IFF_RUNNING) != 0,
                     .is_tunnel = (one->ifa_flags & IFF_POINTOPOINT) != 0,
                     .loopback = (one->ifa_flags & IFF_LOOPBACK) != 0,
                     .v6 = one->ifa_addr->sa_family == AF_INET6});
  }
  return found;
}

// Marks kept addresses and those of the default route's interface, and calls ranked_addresses().
std::vector<LocalAddress> candidates_among(std::vector<LocalAddress> addresses,
                                           const std::string& initial_ip = {},
                                           const std::string& known_ip = {}) {
  // The kernel's tables grow with the tasks, so they are read only if there is a choice.
  addresses = ranked_addresses(std::move(addresses), initial_ip, known_ip);
  if (addresses.size() < 2) return addresses;
  for (LocalAddress& one : addresses)
    one.is_kept = dataplane::is_kept_address(parse_ipv4(one.ip).value_or(0));
  if (addresses.front().ip == initial_ip && !addresses.front().is_kept) return addresses;
  const std::string default_interface = interface_of_default_route();
  for (LocalAddress& one : addresses) one.has_default_route = one.interface == default_interface;
  return ranked_addresses(std::move(addresses), initial_ip, known_ip);
}

// An address or the name of an interface, with or without a port. Of the addresses of an interface,
// IPv4 comes first, and a link-local one only if there is no other. Errors: kInvalid.
Result<SocketAddress> resolve(const std::string& requested, uint16_t default_port,
                              const std::vector<LocalAddress>& addresses) {
  const size_t colon = requested.find(':');
  const std::string name = requested.substr(0, colon);
  const auto rank = [](const LocalAddress& one) { return std::pair(one.v6, one.is_link_local()); };
  const LocalAddress* best = nullptr;
  for (const LocalAddress& one : addresses) {
    if (one.interface == name && (best == nullptr || rank(one) < rank(*best))) best = &one;
  }
  if (best != nullptr) {
    if (colon == std::string::npos) return SocketAddress{best->ip, default_port};
    return SocketAddress::parse(
        (best->v6 ? "[" + best->ip + "]" : best->ip) + requested.substr(colon), default_port);
  }
  if (is_numeric_ip(name) || requested.starts_with('[') || is_numeric_ip(requested))
    return SocketAddress::parse(requested, default_port);
  return invalid("\"" + requested + "\" is neither an IP address nor an interface of this machine");
}

// An address that this machine does not have may be forwarded to any of its own.
bool is_served(const SocketAddress& address, const SocketAddress& listen,
               const std::vector<LocalAddress>& addresses) {
  if (std::ranges::count(addresses, address.ip, &LocalAddress::ip) == 0) return true;
  return address.port == listen.port && (listen.ip == address.ip || listen.ip == "::" ||
                                         (is_wildcard(listen) && parse_ipv4(address.ip)));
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

// Returns nothing unless `ip` is a routable address of this machine.
std::optional<dataplane::HostAddress> find_routable(std::string_view ip) {
  for (const dataplane::HostAddress& one : dataplane::routable_addresses().value_or({})) {
    if (one.ip == parse_ipv4(ip)) return one;
  }
  return std::nullopt;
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
    if (!is_served(address, listen, addresses))
      return invalid("cannot advertise " + address.to_string() + ": this node listens on " +
                     listen.to_string() + "; change --advertise-addr or --listen-addr");
    return address;
  }
  const std::vector<LocalAddress> candidates = candidates_among(addresses);
  const bool has_ipv6_lan = std::ranges::any_of(addresses, [](const LocalAddress& one) {
    return one.v6 && one.has_carrier && one.is_external();
  });
  if (!candidates.empty() && (candidates.front().has_carrier || !has_ipv6_lan))
    return SocketAddress{candidates.front().ip, listen.port};
  if (has_ipv6_lan)
    return invalid(
        "this machine has only IPv6 addresses, and nodes need IPv4 to connect their tasks; give "
        "each board an IPv4 address, or use --advertise-addr 127.0.0.1 for a single node");
  if (std::ranges::count(addresses, kLoopbackIp, &LocalAddress::ip) == 0)
    return invalid("this machine has no network address; set one with --advertise-addr");
  return SocketAddress{kLoopbackIp, listen.port};
}

SocketAddress current_address(const wire::Membership& self, const SocketAddress& listen) {
  const SocketAddress& known = self.address;
  if (!self.advertise.empty() || !is_wildcard(listen)) {
    const SocketAddress chosen = advertised_address(self.advertise, listen).value_or(known);
    // An interface that waits for its lease may have an IPv6 address already.
    return parse_ipv4(chosen.ip) || !parse_ipv4(known.ip) ? chosen : known;
  }
  const std::string& initial_ip = self.initial_ip.empty() ? known.ip : self.initial_ip;
  const auto candidates = candidates_among(local_addresses(), initial_ip, known.ip);
  if (candidates.empty()) return known;
  const LocalAddress& best = candidates.front();
  if (best.ip == known.ip || (!best.has_carrier && !best.is_on_link(initial_ip))) return known;
  return {best.ip, listen.port};
}

bool is_leased(const std::string& ip) {
  const auto found = find_routable(ip);
  return found && found->origin != dataplane::AddressOrigin::kStatic;
}

std::string following_lease(const std::string& requested) {
  const std::string ip = requested.substr(0, requested.find(':'));
  const auto found = find_routable(ip);
  if (!found || found->origin == dataplane::AddressOrigin::kStatic) return requested;
  // The name of an interface means its first address, which may be a static one.
  if (resolve(found->device, 0, local_addresses()).value_or({}).ip != ip) return requested;
  return found->device + requested.substr(ip.size());
}

bool has_configured_address() {
  return std::ranges::any_of(ranked_addresses(local_addresses()), [](const LocalAddress& one) {
    const auto found = find_routable(one.ip);
    return one.has_carrier && found && found->origin != dataplane::AddressOrigin::kKept;
  });
}

std::vector<SocketAddress> other_addresses(const SocketAddress& advertised) {
  std::vector<SocketAddress> others;
  for (const LocalAddress& one : ranked_addresses(local_addresses())) {
    if (one.has_carrier && one.ip != advertised.ip && others.size() < kMaxOtherAddresses)
      others.push_back({one.ip, advertised.port});
  }
  return others;
}

void prefer_on_link(std::vector<SocketAddress>& peers) {
  const std::vector<LocalAddress> own = ranked_addresses(local_addresses());
  auto next = peers.begin();
  for (auto peer = peers.begin(); peer != peers.end(); ++peer) {
    const auto is_near = [&](const LocalAddress& one) {
      return one.has_carrier && one.is_on_link(peer->ip);
    };
    if (std::ranges::any_of(own, is_near)) std::rotate(next++, peer, peer + 1);
  }
}

std::map<uint32_t, uint32_t> gateways_to(const std::vector<wire::ManagerAddress>& managers,
                                         const std::string& own_ip) {
  const bool has_choice =
      std::ranges::any_of(managers, [](const auto& one) { return !one.ips.empty(); });
  return gateways_to(managers, own_ip,
                     has_choice ? local_addresses() : std::vector<LocalAddress>());
}

bool has_link(const std::string& own_ip, const std::vector<SocketAddress>& peers) {
  if (own_ip.starts_with("127.")) return true;  // interfaces list only 127.0.0.1
  std::set<std::string> usable;
  bool is_here = false;
  for (const LocalAddress& address : local_addresses()) {
    if (address.ip == own_ip && address.has_carrier) return true;
    is_here = is_here || address.ip == own_ip;
    if (address.has_carrier && address.is_external()) usable.insert(address.ip);
  }
  if (!is_here) return !usable.empty();
  return std::ranges::any_of(peers, [&](const SocketAddress& peer) {
    return usable.contains(transport::source_ip_for(peer));
  });
}

size_t count_host_only_addresses() {
  return static_cast<size_t>(
      std::ranges::count(local_addresses(), false, &LocalAddress::is_external));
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
