#pragma once
// LocalHealth: Lifeguard's local health multiplier (§IV-A). If a node misses acks that others
// receive, the fault is probably its own. It then probes less often and waits longer, so that a
// slow node does not accuse healthy ones.

#include <algorithm>
#include <cstdint>

#include "core/base/time.h"

namespace es::gossip {

class LocalHealth {
 public:
  // Lifeguard's S. Probes are at most five times slower, which limits how late an unhealthy node
  // detects a real failure.
  static constexpr uint32_t kMaxScore = 4;

  void improve() { score_ -= score_ > 0 ? 1 : 0; }
  void degrade(uint32_t by) { score_ = std::min(kMaxScore, score_ + std::min(kMaxScore, by)); }

  uint32_t score() const { return score_; }  // 0: healthy
  Duration scale(Duration base) const { return base * (int64_t{score_} + 1); }

 private:
  uint32_t score_ = 0;
};

}  // namespace es::gossip
