#pragma once
// Backoff: exponential backoff between the attempts of an operation. The owner keeps the deadline,
// and adds jitter if many nodes may retry at the same time.

#include <algorithm>

#include "core/base/time.h"

namespace es {

class Backoff {
 public:
  // Pre: 0 < initial <= max.
  constexpr Backoff(Duration initial, Duration max)
      : initial_(initial), max_(max), delay_(initial) {}

  // Returns the delay before the next attempt: `initial` first, then twice the previous one, up to
  // `max`.
  constexpr Duration next() {
    const Duration delay = delay_;
    delay_ = std::min(delay_ * 2, max_);
    return delay;
  }
  // The delay that next() will return.
  constexpr Duration peek() const { return delay_; }
  // Starts again at `initial`. Call it after a success.
  constexpr void reset() { delay_ = initial_; }

 private:
  Duration initial_;
  Duration max_;
  Duration delay_;
};

}  // namespace es
