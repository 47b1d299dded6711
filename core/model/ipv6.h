#pragma once
// IPv6 addresses. In a network that has them, an address consists of the network's /64 prefix and
// its owner's IPv4 address in the last 32 bits, so it needs no allocation of its own.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es {

// In bytes. RFC 8200 §5: every link carries packets of this size. Linux disables IPv6 on a device
// with a lower MTU.
constexpr uint32_t kMinIpv6Mtu = 1'280;

// Returns the 16 bytes, in network byte order, for a /64 `prefix` and an IPv4 `address`.
std::string ipv6_bytes(uint64_t prefix, uint32_t address);

std::string ipv6_text(std::string_view bytes);  // RFC 5952: "fd00:1::a00:102"
// Returns the 16 bytes of an IPv6 address, or nothing for other texts.
std::optional<std::string> parse_ipv6(std::string_view text);

// The range of a network: "fd00:1::/64"
std::string ipv6_range_text(uint64_t prefix);
// Returns the prefix of a /64 range, or nothing for other texts and for the reserved "::/64".
std::optional<uint64_t> parse_ipv6_range(std::string_view text);

}  // namespace es
