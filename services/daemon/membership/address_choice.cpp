#include "services/daemon/membership/address_choice.h"

#include <algorithm>
#include <string_view>
#include <tuple>

#include "core/model/ipv4.h"

namespace es::daemon {

namespace {

constexpr std::string_view kHostOnlyPrefixes[] = {"docker", "podman", "cni",     "flannel", "virbr",
                                                  "lxcbr",  "lxdbr",  "incusbr", "vboxnet"};
// Docker names the bridge of a network "br-" and 12 digits of its ID. "br-lan" is a LAN.
constexpr size_t kDockerBridgeNameBytes = 15;

}  // namespace

bool LocalAddress::is_external() const {
  if (loopback) return false;
  if (interface.starts_with("br-") && interface.size() == kDockerBridgeNameBytes) return false;
  return std::ranges::none_of(
      kHostOnlyPrefixes, [&](std::string_view prefix) { return interface.starts_with(prefix); });
}

bool LocalAddress::is_on_link(const std::string& other) const {
  const auto subnet = parse_subnet(range);
  const auto address = parse_ipv4(other);
  return subnet && address && subnet->contains(*address);
}

std::vector<LocalAddress> ranked_addresses(std::vector<LocalAddress> addresses,
                                           const std::string& initial_ip,
                                           const std::string& known_ip) {
  std::erase_if(addresses, [](const LocalAddress& one) { return one.v6 || !one.is_external(); });
  // The kernel routes the subnet through that other link, and this one may lead nowhere.
  std::erase_if(addresses, [all = addresses](const LocalAddress& one) {
    return one.is_kept && std::ranges::any_of(all, [&](const LocalAddress& other) {
             return !other.is_kept && other.has_carrier && other.is_on_link(one.ip);
           });
  });
  const auto is_better = [&](const LocalAddress& a, const LocalAddress& b) {
    const auto rank = [&](const LocalAddress& one) {
      // All links have the same link-local subnet.
      const bool is_initial_subnet = one.is_on_link(initial_ip) && !one.is_link_local();
      return std::tuple(one.ip != initial_ip, !is_initial_subnet, !one.has_carrier,
                        one.is_link_local(), one.is_tunnel, !one.has_default_route,
                        one.ip != known_ip);
    };
    return rank(a) < rank(b);
  };
  // A selection sort: it is stable, and far less code than std::stable_sort.
  for (auto next = addresses.begin(); next != addresses.end(); ++next) {
    const auto best = std::min_element(next, addresses.end(), is_better);
    std::rotate(next, best, best + 1);
  }
  return addresses;
}

std::map<uint32_t, uint32_t> gateways_to(const std::vector<wire::ManagerAddress>& managers,
                                         const std::string& own_ip,
                                         const std::vector<LocalAddress>& addresses) {
  std::map<uint32_t, uint32_t> gateways;
  const auto own = std::ranges::find(addresses, own_ip, &LocalAddress::ip);
  if (own == addresses.end() || !own->is_external()) return gateways;
  for (const wire::ManagerAddress& manager : managers) {
    if (manager.ips.empty()) continue;
    const std::string& advertised = manager.ips.front();
    const auto destination = parse_ipv4(advertised);
    const bool is_direct = std::ranges::any_of(addresses, [&](const LocalAddress& one) {
      return one.ip == advertised || (one.has_carrier && one.is_on_link(advertised));
    });
    const auto gateway = std::ranges::find_if(manager.ips, [&](const std::string& ip) {
      return own->is_on_link(ip) && std::ranges::count(addresses, ip, &LocalAddress::ip) == 0;
    });
    if (destination && !is_direct && gateway != manager.ips.end() && *gateway != advertised)
      gateways[*destination] = *parse_ipv4(*gateway);
  }
  return gateways;
}

}  // namespace es::daemon
