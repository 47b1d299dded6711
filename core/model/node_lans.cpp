#include "core/model/node_lans.h"

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/model/ipv6.h"

namespace es {

namespace {

// The wider ranges around an address are routes.
std::optional<Subnet> narrowest_range_around(uint32_t ip, const std::vector<std::string>& ranges) {
  std::optional<Subnet> narrowest;
  for (const std::string& text : ranges) {
    const auto range = parse_subnet(text);
    if (!range || !range->contains(ip)) continue;
    if (!narrowest || narrowest->contains(*range)) narrowest = range;
  }
  return narrowest;
}

}  // namespace

NodeLans::NodeLans(const NodeDescription& description) {
  for (const std::string& text : description.own_addresses) {
    if (const auto ip = parse_ipv4(text)) {
      const auto range = narrowest_range_around(*ip, description.connected_ranges);
      ipv4_.push_back({*ip, range.value_or(Subnet{*ip, 32})});
    } else if (const auto bytes = parse_ipv6(text)) {
      ipv6_prefixes_.push_back(read_big_endian(std::string_view(*bytes).substr(0, 8)));
    }
  }
}

bool NodeLans::contains(uint32_t ip) const {
  return std::ranges::any_of(ipv4_, [ip](const Lan& lan) { return lan.range.contains(ip); });
}

std::optional<LanOverlap> NodeLans::overlap_with(const Network& network) const {
  for (const Lan& lan : ipv4_) {
    const Subnet used = lan.range.prefix_bits > 8 ? lan.range : Subnet{lan.own_ip, 32};
    if (used.overlaps(network.subnet))
      return LanOverlap{network.subnet.to_string(), lan.range.to_string()};
  }
  const uint64_t prefix = network.ipv6_prefix;
  if (prefix == 0 || std::ranges::count(ipv6_prefixes_, prefix) == 0) return std::nullopt;
  return LanOverlap{ipv6_range_text(prefix), ipv6_range_text(prefix)};
}

}  // namespace es
