#pragma once
// IPv4 addresses as numbers, so that ranges can be searched and compared. The first byte is the
// most significant: 10.0.0.1 is 0x0a000001.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fields.h"

namespace es {

std::string ipv4_text(uint32_t address);  // "10.0.1.2"
// Returns nothing unless `text` is a dotted quad.
std::optional<uint32_t> parse_ipv4(std::string_view text);

struct Subnet {
  uint32_t address = 0;       // the first; its last bits are 0
  uint32_t prefix_bits = 32;  // 0..32

  static constexpr auto kFields = field_list(field(1, "Address", &Subnet::address),
                                             field(2, "PrefixBits", &Subnet::prefix_bits));
  auto operator<=>(const Subnet&) const = default;

  // The range of this size that contains the address.
  static Subnet around(uint32_t address, uint32_t prefix_bits) {
    Subnet subnet{address, prefix_bits};
    subnet.address &= ~subnet.host_bits();
    return subnet;
  }
  // A mask of the bits that differ within the range.
  uint32_t host_bits() const {
    return static_cast<uint32_t>((uint64_t{1} << (32 - prefix_bits)) - 1);
  }
  uint32_t last() const { return address | host_bits(); }
  bool contains(uint32_t other) const { return address <= other && other <= last(); }
  bool contains(const Subnet& other) const {
    return contains(other.address) && contains(other.last());
  }
  bool overlaps(const Subnet& other) const {
    return address <= other.last() && other.address <= last();
  }
  std::string to_string() const;  // "10.0.1.0/24"
};

// Parses CIDR notation such as "10.0.1.0/24". Returns nothing for other texts, or if host bits are
// set.
std::optional<Subnet> parse_subnet(std::string_view text);

}  // namespace es
