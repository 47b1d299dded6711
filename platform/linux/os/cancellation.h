#pragma once
// Cancellation: lets one thread end the waits of another one.

#include <atomic>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::os {

// For threads without a loop.
Instant steady_now();

class Cancellation {
 public:
  void cancel() { is_cancelled_ = true; }

  // Errors of these: kPrecondition, at most 50 ms after cancel().
  Status check() const;
  // Waits for `events` as in poll(2). Returns false after the timeout.
  Result<bool> wait(int descriptor, short events, Duration timeout) const;
  Status sleep(Duration time) const;

 private:
  std::atomic<bool> is_cancelled_ = false;
};

}  // namespace es::os
