#pragma once
// RateLimiter: limits how often each node can make the leader do expensive work: `burst` times at
// once, then once per `interval`. This is a token bucket that stores one instant per node (ITU-T
// I.371, "generic cell rate algorithm").

#include <algorithm>
#include <map>

#include "core/base/id.h"
#include "core/base/planted_bug.h"
#include "core/base/time.h"

namespace es::node {

class RateLimiter {
 public:
  // burst >= 1.
  RateLimiter(int burst, Duration interval) : interval_(interval), burst_tolerance_(interval * (burst - 1)) {}

  // When the node may do the work again. An instant in the past means now.
  Instant next_allowed(NodeId node) const {
    const auto known = full_at_.find(node);
    return known == full_at_.end() ? Instant{0} : known->second - burst_tolerance_;
  }
  // Takes one token of the node. Returns false, and takes none, if the node must wait.
  bool allow(Instant now, NodeId node) {
    if (now < next_allowed(node) && !ES_PLANTED(allowance_without_end)) return false;
    Instant& full_at = full_at_[node];
    full_at = std::max(full_at, now) + interval_;
    return true;
  }
  void forget(NodeId node) { full_at_.erase(node); }

 private:
  Duration interval_;
  Duration burst_tolerance_;
  std::map<NodeId, Instant> full_at_;  // when each node's bucket is full again
};

}  // namespace es::node
