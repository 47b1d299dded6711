#pragma once
// The IPv4 addresses that the host uses in place of a lease. The firewall has rules for them.

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "core/model/ipv4.h"
#include "platform/linux/dataplane/kernel_watch.h"

namespace es::dataplane {

constexpr Subnet kLinkLocalSubnet{0xa9fe0000, 16};  // 169.254.0.0/16

// RFC 3927. It has the scope "link", which masquerading skips, so the firewall names it for SNAT.
struct LinkLocalAddress {
  std::string device;
  uint32_t address = 0;
  bool is_only = false;  // the device has no routable IPv4 address

  auto operator<=>(const LinkLocalAddress&) const = default;
};

struct UnleasedAddresses {
  std::set<LinkLocalAddress> link_local;
  std::set<uint32_t> kept;  // docs/internals/design/networks.md#node-addresses

  bool operator==(const UnleasedAddresses&) const = default;
};

class UnleasedAddressWatch {
 public:
  // After the first current(), `changed` is called whenever its result has changed.
  UnleasedAddressWatch(loop::Loop& loop, std::function<void()> changed);

  // Not those on the devices of tasks and tunnels.
  const UnleasedAddresses& current();

 private:
  KernelWatch watch_;
  std::optional<UnleasedAddresses> current_;
};

}  // namespace es::dataplane
