#include "platform/linux/os/cancellation.h"

#include <poll.h>

#include <algorithm>
#include <chrono>

namespace es::os {

Instant steady_now() {
  return {std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count()};
}

Status Cancellation::check() const {
  if (is_cancelled_) return precondition("cancelled");
  return {};
}

Result<bool> Cancellation::wait(int descriptor, short events, Duration timeout) const {
  const Instant deadline = steady_now() + timeout;
  for (;;) {
    ES_CHECK(check());
    // Rounded up, because a wait of one millisecond would otherwise not wait at all.
    const int64_t left_ms = ((deadline - steady_now()).ns + 999'999) / 1'000'000;
    pollfd one{descriptor, events, 0};
    if (poll(&one, 1, static_cast<int>(std::clamp<int64_t>(left_ms, 0, 50))) > 0) return true;
    if (left_ms <= 0) return false;
  }
}

Status Cancellation::sleep(Duration time) const {
  ES_CHECK(wait(-1, 0, time));
  return {};
}

}  // namespace es::os
