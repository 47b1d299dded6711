#pragma once
// The host's IPv4 link-local addresses (RFC 3927). They have the scope "link", and masquerading
// skips such addresses, so the firewall names them for SNAT.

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

struct LinkLocalAddress {
  std::string device;
  uint32_t address = 0;
  bool is_only = false;  // the device has no routable IPv4 address

  auto operator<=>(const LinkLocalAddress&) const = default;
};

class LinkLocalAddresses {
 public:
  // After the first current(), `changed` is called whenever its result has changed.
  LinkLocalAddresses(loop::Loop& loop, std::function<void()> changed);

  // Not those on the devices of tasks and tunnels.
  const std::set<LinkLocalAddress>& current();

 private:
  KernelWatch watch_;
  std::optional<std::set<LinkLocalAddress>> current_;
};

}  // namespace es::dataplane
