#include "platform/linux/transport/interfaces.h"

#include <ifaddrs.h>
#include <net/if.h>

#include <algorithm>

namespace es::transport {

namespace {

constexpr unsigned kLowerUp = 1 << 16;  // IFF_LOWER_UP; its header conflicts with <net/if.h>

bool is_lan(const ifaddrs& entry) {
  if (entry.ifa_addr == nullptr || entry.ifa_addr->sa_family != AF_INET ||
      entry.ifa_netmask == nullptr)
    return false;
  if ((entry.ifa_flags & IFF_UP) == 0 || (entry.ifa_flags & (IFF_LOOPBACK | IFF_POINTOPOINT)) != 0)
    return false;
  if ((entry.ifa_flags & (IFF_BROADCAST | IFF_MULTICAST)) == 0) return false;
  const auto* mask = reinterpret_cast<const sockaddr_in*>(entry.ifa_netmask);
  return mask->sin_addr.s_addr != INADDR_BROADCAST;  // not /32
}

}  // namespace

std::vector<Interface> lan_interfaces() {
  std::vector<Interface> found;
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return found;
  for (const ifaddrs* entry = list; entry != nullptr && found.size() < kMaxInterfaces;
       entry = entry->ifa_next) {
    if (!is_lan(*entry)) continue;
    const std::string name = entry->ifa_name;
    if (std::ranges::count(found, name, &Interface::name) > 0) continue;
    const in_addr address = reinterpret_cast<const sockaddr_in*>(entry->ifa_addr)->sin_addr;
    found.push_back(
        {name, if_nametoindex(entry->ifa_name), address, (entry->ifa_flags & kLowerUp) != 0});
  }
  freeifaddrs(list);
  return found;
}

bool has_lan() { return std::ranges::any_of(lan_interfaces(), &Interface::has_carrier); }

}  // namespace es::transport
