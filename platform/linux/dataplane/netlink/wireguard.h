#pragma once
// WireGuard: devices of the kernel that encrypt packets to other nodes. Each node has a key pair,
// and accepts packets of a peer only from the addresses that belong to it. See linux/wireguard.h.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane {

struct WireGuardPeer {
  std::string key;  // public
  uint32_t ip = 0;  // of its node
  uint16_t port = 0;
  std::set<IpAddress> addresses;  // its allowed IPs
};

class WireGuard {
 public:
  // Errors: kNotFound if the kernel has none, kIo.
  static Result<WireGuard> open(std::string device);

  Status set_key(std::string_view private_key, uint16_t port);
  // Replaces what the device knows of the peer. Sessions with it go on.
  Status put(const WireGuardPeer& peer);
  Status remove(std::string_view key);
  Result<WireGuardKeys> keys();

 private:
  WireGuard(std::string device, NetlinkSocket socket, uint16_t family)
      : device_(std::move(device)), socket_(std::move(socket)), family_(family) {}

  Message message(uint8_t command, uint16_t flags = 0) const;
  // A message about one peer. `fill` adds its attributes.
  template <class Fill>
  Status change_peer(std::string_view key, uint32_t flags, Fill fill);

  std::string device_;
  NetlinkSocket socket_;
  uint16_t family_;
};

}  // namespace es::dataplane
