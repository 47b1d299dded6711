#pragma once
// Vtep: a node's VXLAN tunnel endpoint (RFC 7348). VXLAN does not authenticate senders, so the VNI
// and the MAC contain 48 secret bits of the cluster. An attacker who cannot read the packets
// between nodes must guess them.

#include <cstdint>

#include "core/model/network.h"
#include "core/wire/network.h"
#include "platform/linux/dataplane/ip_address.h"

namespace es::dataplane {

// Derives a MAC from an address, as Docker does. `secret`: 24 bits; the last two bytes stay those
// of the address (platform/linux/dataplane/return_path.h).
constexpr Mac mac_of(uint32_t address, uint32_t secret = 0) {
  const uint64_t bits = (uint64_t{0x42} << 32 | address) ^ uint64_t { secret } << 16;
  const auto byte = [&](int shift) { return static_cast<uint8_t>(bits >> shift); };
  return {0x02, byte(32), byte(24), byte(16), byte(8), byte(0)};
}

struct Vtep {
  uint16_t port = kDefaultDataPort;
  uint32_t vni = 0x6573;  // VXLAN network identifier, 24 bits
  Mac mac = {};

  bool operator==(const Vtep&) const = default;
};

inline Vtep vtep_of(const wire::PeerRecord& node) {
  constexpr uint32_t kHalf = 0xff'ffff;
  return {static_cast<uint16_t>(node.data_port),
          Vtep().vni ^ static_cast<uint32_t>(node.tunnel_secret & kHalf),
          mac_of(node.address, node.tunnel_secret >> 24 & kHalf)};
}

}  // namespace es::dataplane
