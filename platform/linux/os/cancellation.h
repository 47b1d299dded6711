#pragma once
// Cancellation: lets one thread interrupt the blocking waits of another. Thread-safe.

#include <atomic>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::os {

// Returns CLOCK_MONOTONIC, for threads without an event loop.
Instant steady_now();

class Cancellation {
 public:
  void cancel() { is_cancelled_ = true; }

  // Errors: kPrecondition after cancel().
  Status check() const;
  // Waits for `events` as poll(2) does. Returns false on timeout. Errors: kPrecondition, at most
  // 50 ms after cancel().
  Result<bool> wait(int descriptor, short events, Duration timeout) const;
  // Errors: kPrecondition, at most 50 ms after cancel().
  Status sleep(Duration time) const;

 private:
  std::atomic<bool> is_cancelled_ = false;
};

}  // namespace es::os
