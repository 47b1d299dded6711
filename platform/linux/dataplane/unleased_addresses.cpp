#include "platform/linux/dataplane/unleased_addresses.h"

#include <arpa/inet.h>
#include <ifaddrs.h>

#include <cstring>
#include <map>
#include <memory>
#include <utility>

#include "core/base/text.h"
#include "platform/linux/dataplane/host_addresses.h"
#include "platform/linux/dataplane/names.h"

namespace es::dataplane {

namespace {

std::set<LinkLocalAddress> read_link_local_addresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(list, freeifaddrs);
  std::map<std::string, uint32_t> link_local;
  std::set<std::string> routable;
  for (const ifaddrs* one = list; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    if (is_floating_label(one->ifa_name)) continue;
    // The name is the label of the address, such as "eth0:avahi".
    const std::string device(cut_at(one->ifa_name, ':').first);
    sockaddr_in found{};
    std::memcpy(&found, one->ifa_addr, sizeof found);
    const uint32_t address = ntohl(found.sin_addr.s_addr);
    if (!kLinkLocalSubnet.contains(address))
      routable.insert(device);
    else if (!is_for_tasks(device))
      link_local.emplace(device, address);
  }
  std::set<LinkLocalAddress> addresses;
  for (const auto& [device, address] : link_local)
    addresses.insert({device, address, !routable.contains(device)});
  return addresses;
}

}  // namespace

UnleasedAddressWatch::UnleasedAddressWatch(loop::Loop& loop, std::function<void()> changed)
    : watch_(loop, address_changes(), [this, changed = std::move(changed)] {
        const auto before = std::exchange(current_, std::nullopt);
        if (before != current()) changed();
      }) {}

const UnleasedAddresses& UnleasedAddressWatch::current() {
  if (current_) return *current_;
  static_cast<void>(watch_.restart().ok());  // first, or a change could be missed
  current_ = UnleasedAddresses{read_link_local_addresses(), {}};
  for (const HostAddress& one : routable_addresses().value_or({})) {
    if (one.origin == AddressOrigin::kKept) current_->kept.insert(one.ip);
  }
  return *current_;
}

}  // namespace es::dataplane
