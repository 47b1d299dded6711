#pragma once
// HolderRank: what a node says about itself in its probes and announcements for the floating
// address. See docs/internals/design/networks.md#floating-address.

#include <cstdint>
#include <optional>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/arp.h"

namespace es::node {

enum class HolderPriority : uint8_t {
  kLeaving = 0,   // it shuts down, and never takes the address
  kDegraded = 1,  // connections to its published ports may fail
  kHealthy = 2,
};

// A node takes the address from a holder with a lower standing, never from an equal one.
struct HolderStanding {
  HolderPriority priority = HolderPriority::kLeaving;
  bool has_task = false;  // A task of the service that the address follows claims it for the node.

  auto operator<=>(const HolderStanding&) const = default;
};

struct HolderRank {
  HolderStanding standing = {};
  uint32_t ip = 0;  // the node's own; among equals, the lower one wins
  // Only probes have these two.
  bool is_wireless = false;
  bool is_accepting = false;  // the node has assigned the address in a handover
  // Only announcements have these two.
  bool hears_gateway = false;
  uint8_t seniority = 0;  // see seniority_after()

  // Compares two nodes that probe, or two holders. Exactly one of two nodes beats the other.
  bool beats(const HolderRank& other) const;
};

// Returns 0 to 15. It grows by one whenever the time for which a node has held the address doubles.
uint8_t seniority_after(Duration held);

ArpPacket ranked_probe(ClusterId cluster, uint32_t floating_ip, const HolderRank& rank);
ArpPacket ranked_announcement(ClusterId cluster, uint32_t floating_ip, const HolderRank& rank);
// Returns nothing unless one of those two has made the packet for this cluster and address.
std::optional<HolderRank> rank_in(const ArpPacket& packet, ClusterId cluster, uint32_t floating_ip);

}  // namespace es::node
