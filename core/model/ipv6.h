#pragma once
// IPv6 addresses. In a network that has them, an address consists of 64 bits that are the same for
// the whole network, and of its owner's IPv4 address at the end. So whoever gets an IPv4 address
// has both.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es {

// In bytes. RFC 8200 §5: every link carries packets of this size. Linux gives a device with less no
// IPv6.
constexpr uint32_t kMinIpv6Mtu = 1'280;

// 16 bytes, as in a packet. `prefix`: the first 64 bits.
std::string ipv6_bytes(uint64_t prefix, uint32_t address);

std::string ipv6_text(std::string_view bytes);  // "fd00:1::a00:102"
// Returns nothing unless `text` is an IPv6 address.
std::optional<std::string> parse_ipv6(std::string_view text);

// The range of a network: "fd00:1::/64"
std::string ipv6_range_text(uint64_t prefix);
// Returns nothing unless `text` is a range of this size. "::/64" is none: its addresses are
// reserved.
std::optional<uint64_t> parse_ipv6_range(std::string_view text);

}  // namespace es
