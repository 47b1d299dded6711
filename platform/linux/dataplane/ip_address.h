#pragma once
// Addresses of both families, as the kernel wants them.

#include <sys/socket.h>

#include <array>
#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "core/base/big_endian.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"
#include "core/model/network.h"

namespace es::dataplane {

using Mac = std::array<uint8_t, 6>;

// Netlink and nftables use the same numbers.
enum class Family : uint8_t { kIpv4 = AF_INET, kIpv6 = AF_INET6 };

constexpr Family kFamilies[] = {Family::kIpv4, Family::kIpv6};

// The families that a node uses.
constexpr std::span<const Family> families(bool has_ipv6) {
  return std::span(kFamilies).first(has_ipv6 ? 2 : 1);
}

constexpr uint32_t address_size(Family family) { return family == Family::kIpv6 ? 16 : 4; }

struct IpAddress {
  Family family;
  uint32_t last;    // all of an IPv4 address, or the last 32 bits
  uint64_t prefix;  // the first 64 bits; only of IPv6

  constexpr IpAddress(uint32_t address)
      : family(Family::kIpv4), last(address), prefix(0) {}  // NOLINT
  constexpr IpAddress(uint64_t first_bits, uint32_t last_bits)
      : family(Family::kIpv6), last(last_bits), prefix(first_bits) {}

  // In network byte order.
  std::string bytes() const {
    if (family == Family::kIpv6) return ipv6_bytes(prefix, last);
    std::string bytes;
    append_big_endian(last, sizeof last, bytes);
    return bytes;
  }
  unsigned char bits() const { return static_cast<unsigned char>(8 * address_size(family)); }
  auto operator<=>(const IpAddress&) const = default;
};

// The address of this family that belongs to an IPv4 address.
inline IpAddress ip_address(Family family, uint32_t address, uint64_t ipv6_prefix) {
  return family == Family::kIpv6 ? IpAddress(ipv6_prefix, address) : IpAddress(address);
}

// The IPv4 address, and the corresponding IPv6 address unless `ipv6_prefix` is 0.
inline std::vector<IpAddress> addresses_of(uint32_t address, uint64_t ipv6_prefix) {
  if (ipv6_prefix == 0) return {address};
  return {address, {ipv6_prefix, address}};
}
inline std::vector<IpAddress> addresses_of(const NetworkAddress& one) {
  return addresses_of(one.address, one.ipv6_prefix);
}

struct IpRange {
  IpAddress first;
  unsigned char prefix_bits;

  constexpr IpRange(const Subnet& subnet)  // NOLINT
      : first(subnet.address), prefix_bits(static_cast<unsigned char>(subnet.prefix_bits)) {}
  constexpr IpRange(const IpAddress& address, unsigned char bits)
      : first(address), prefix_bits(bits) {}
  constexpr explicit IpRange(uint64_t ipv6_prefix) : first(ipv6_prefix, 0), prefix_bits(64) {}
  auto operator<=>(const IpRange&) const = default;
};

}  // namespace es::dataplane
