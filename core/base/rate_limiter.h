#pragma once
// RateLimiter: a token bucket for each key. It stores one instant per key (ITU-T I.371, "generic
// cell rate algorithm").

#include <algorithm>
#include <map>

#include "core/base/time.h"

namespace es {

// The owner bounds the number of keys, and calls forget() for those that are gone.
template <class Key>
class RateLimiter {
 public:
  // Allows `burst` (at least 1) operations at once for each key, then one per `interval`.
  RateLimiter(int burst, Duration interval)
      : interval_(interval), burst_tolerance_(interval * (burst - 1)) {}

  // When allow() will succeed again. An instant in the past means now.
  Instant next_allowed(const Key& key) const {
    const auto known = full_at_.find(key);
    return known == full_at_.end() ? Instant{0} : known->second - burst_tolerance_;
  }
  // Takes one token of the key. Returns false, and takes none, if the caller must wait.
  bool allow(Instant now, const Key& key) {
    if (now < next_allowed(key)) return false;
    Instant& full_at = full_at_[key];
    full_at = std::max(full_at, now) + interval_;
    return true;
  }
  void forget(const Key& key) { full_at_.erase(key); }

 private:
  Duration interval_;
  Duration burst_tolerance_;
  std::map<Key, Instant> full_at_;  // when each bucket is full again
};

}  // namespace es
