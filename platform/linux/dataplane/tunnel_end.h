#pragma once
// TunnelEnd: what a packet must name to enter the tunnel (VXLAN, RFC 7348) at a node. VXLAN does
// not check who sends a packet. So the number and the MAC contain 48 secret bits of the cluster,
// and a forger who cannot read the packets between nodes must guess them.

#include <cstdint>

#include "core/model/network.h"
#include "core/wire/network.h"
#include "platform/linux/dataplane/ip_address.h"

namespace es::dataplane {

// As Docker does: the address tells the MAC. `secret`: 24 bits; the last two bytes stay those of
// the address (platform/linux/dataplane/return_path.h).
constexpr Mac mac_of(uint32_t address, uint32_t secret = 0) {
  const uint64_t bits = (uint64_t{0x42} << 32 | address) ^ uint64_t { secret } << 16;
  const auto byte = [&](int shift) { return static_cast<uint8_t>(bits >> shift); };
  return {0x02, byte(32), byte(24), byte(16), byte(8), byte(0)};
}

struct TunnelEnd {
  uint16_t port = kDefaultDataPort;
  uint32_t number = 0x6573;  // of the virtual network; 24 bits
  Mac mac = {};

  bool operator==(const TunnelEnd&) const = default;
};

inline TunnelEnd tunnel_end_of(const wire::NodePlace& node) {
  constexpr uint32_t kHalf = 0xff'ffff;
  return {static_cast<uint16_t>(node.data_port),
          TunnelEnd().number ^ static_cast<uint32_t>(node.tunnel_secret & kHalf),
          mac_of(node.address, node.tunnel_secret >> 24 & kHalf)};
}

}  // namespace es::dataplane
