#pragma once
// NodeLans: the ranges in which a node has addresses of its own. Ranges that it only has a route to
// do not count. See docs/internals/design/networks.md#routing.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/network.h"
#include "core/model/node.h"

namespace es {

// Both ranges are in CIDR notation, and of the same family.
struct LanOverlap {
  std::string subnet;
  std::string lan;
};

class NodeLans {
 public:
  explicit NodeLans(const NodeDescription& description);

  bool contains(uint32_t ip) const;
  // Returns the first overlap of `network` with a LAN. A /8 is never all in use, so there, only the
  // node's own address counts.
  std::optional<LanOverlap> overlap_with(const Network& network) const;

 private:
  struct Lan {
    uint32_t own_ip = 0;
    Subnet range;
  };

  std::vector<Lan> ipv4_;
  std::vector<uint64_t> ipv6_prefixes_;
};

}  // namespace es
