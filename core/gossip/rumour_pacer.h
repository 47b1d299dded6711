#pragma once
// RumourPacer: congestion control for rumours. On a congested network, probes fail, and each
// failure causes rumours that all members repeat. These would keep the network congested for ever.
//
// The signal is an ack that arrives after its timeout, which dead members and partitions do not
// cause. The members then share a fixed rate, which a small cluster hardly ever reaches.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "core/base/time.h"

namespace es::gossip {

class RumourPacer {
 public:
  // Of all members together. Must leave room for probes on a shared link of 2 Mbit/s.
  static constexpr int64_t kBytesPerSecond = 100'000;
  // The depth of the token bucket. The refutations of a small cluster fit into it.
  static constexpr Duration kBurst = milliseconds(500);
  // Spans several probes, also those of an unhealthy node.
  static constexpr Duration kCongestionPeriod = seconds(5);
  // Pacing continues for this long after each pause. Otherwise, the rumours that were held back
  // would be sent all at once, and congest the network again.
  static constexpr Duration kDrainPeriod = seconds(1);

  void record_late_ack(Instant now) { extend(now + kCongestionPeriod); }

  // Call this after each datagram with rumours. Returns the pause that follows it, or 0.
  Duration record_sent(Instant now, size_t bytes, size_t live_members) {
    if (pacing_until_ <= now) return {};
    const Duration cost = seconds(static_cast<int64_t>(bytes * live_members)) / kBytesPerSecond;
    paused_until_ = std::max(paused_until_, now - kBurst) + cost;
    if (paused_until_ <= now) return {};
    extend(paused_until_ + kDrainPeriod);
    return paused_until_ - now;
  }

  // Before this time, datagrams carry no queued rumours.
  Instant paused_until() const { return paused_until_; }

 private:
  void extend(Instant until) { pacing_until_ = std::max(pacing_until_, until); }

  Instant pacing_until_{0};
  Instant paused_until_{0};
};

}  // namespace es::gossip
