#pragma once
// FloatingSource: on the holder of the floating address, what a task of the followed service sends from a
// published UDP port comes from that address and port
// (docs/internals/design/networks.md#floating-address). A peer that learns its server's address
// from each datagram, as WireGuard does, would otherwise turn to this board's own address.

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "core/dns/name_table.h"

namespace es::dataplane {

struct FloatingSource {
  uint32_t address = 0;
  std::string device = {};  // that leads to the LAN
  ServiceId service = {};   // empty: nothing is translated

  bool operator==(const FloatingSource&) const = default;
};

// One rule: the flows from a port of a task get a published port as their source.
struct PortTranslation {
  uint32_t task = 0;  // one of its addresses
  uint16_t target = 0;
  uint16_t published = 0;

  auto operator<=>(const PortTranslation&) const = default;
};

// Returns the rules for the tasks on `self`. They include tasks that start or stop, which may send, too.
std::set<PortTranslation> translations_for(const FloatingSource& source,
                                           const dns::NameTable& names, NodeId self);

// Returns the addresses and ports of tasks whose rule has come or gone. A flow from there would keep its
// source for as long as it is used. One from the previous holder would take the port of its client.
std::set<std::pair<uint32_t, uint16_t>> changed_ports(const std::set<PortTranslation>& before,
                                                      const std::set<PortTranslation>& after);

}  // namespace es::dataplane
