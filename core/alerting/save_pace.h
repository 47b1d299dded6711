#pragma once
// SavePace: limits how often the history is written, so that a fault that keeps returning does not
// wear the cards.

#include <algorithm>
#include <cstddef>
#include <vector>

#include "core/base/time.h"

namespace es::alerting {

class SavePace {
 public:
  // Returns the earliest time of the next write.
  Instant next_at(Instant now) const {
    if (writes_.empty()) return now;
    const bool is_spent = writes_.size() == kQuickWritesPerDay && now - writes_.front() < hours(24);
    return std::max(now, writes_.back() + (is_spent ? hours(1) : minutes(1)));
  }
  void add_write(Instant now) {
    if (writes_.size() == kQuickWritesPerDay) writes_.erase(writes_.begin());
    writes_.push_back(now);
  }

 private:
  static constexpr size_t kQuickWritesPerDay = 50;

  std::vector<Instant> writes_;  // the last ones, the oldest first
};

}  // namespace es::alerting
