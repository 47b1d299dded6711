#pragma once
// OwnStanding: the standing with which this node takes part in the election of the floating address. It
// drops at once, and rises to kHealthy only after a hold-down time.

#include "core/base/time.h"
#include "core/node/membership/holder_rank.h"

namespace es::node {

// This exceeds the interval of announcements, so that a node that was cut off loses against the holder that
// has served the clients meanwhile.
constexpr Duration kHealthyHoldDown = milliseconds(1'500);

class OwnStanding {
 public:
  // `deserved`: what the node's state justifies now. Returns true if get() has changed.
  bool update(Instant now, HolderStanding deserved);
  // The hold-down time begins again.
  void link_changed();
  // The data plane has the complete network state. Until then, this node is at best kDegraded.
  void network_state_applied() { has_network_state_ = true; }

  const HolderStanding& get() const { return standing_; }
  bool is_leaving() const { return standing_.priority == HolderPriority::kLeaving; }
  Instant leaving_since() const { return leaving_since_; }  // kNever unless is_leaving()

 private:
  HolderStanding standing_{HolderPriority::kDegraded};
  bool has_network_state_ = false;
  Instant healthy_since_ = kNever;
  Instant leaving_since_ = kNever;
};

}  // namespace es::node
