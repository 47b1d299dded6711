#include "core/distribution/ledbat.h"

#include <algorithm>

namespace es::distribution {

void Ledbat::on_reply(const Sample& sample) {
  base_delay_ = std::min(base_delay_, sample.round_trip);
  const int64_t target_ns = std::max<int64_t>(kTarget.ns / sample.flows, 1);
  const int64_t min_bytes = std::max(kMinWindowBytes / sample.flows, kMinRequestBytes);
  const int64_t max_bytes = std::max(kMaxWindowBytes / sample.flows, min_bytes);
  // A new flow approaches the minimum in steps: it does not know yet which others start with it.
  const int64_t floor_bytes = std::min(min_bytes, 2 * window_bytes_);
  const int64_t delay_ns = (sample.round_trip - base_delay_).ns;
  std::shift_right(current_delays_.begin(), current_delays_.end(), 1);
  current_delays_[0] = sample.round_trip;
  const int64_t lasting_ns = (std::ranges::min(current_delays_) - base_delay_).ns;
  // A window that is not used proves nothing about the path.
  const bool is_used = 2 * sample.flight_bytes > window_bytes_;

  if (lasting_ns > target_ns) {  // by at most half in a round trip
    window_bytes_ -= sample.bytes * std::min(lasting_ns - target_ns, target_ns) / target_ns / 2;
  } else if (is_used && delay_ns < target_ns / 4) {
    window_bytes_ += sample.bytes / 2;
  } else if (is_used && delay_ns < target_ns) {
    window_bytes_ += sample.bytes * (target_ns - delay_ns) / target_ns * min_bytes / window_bytes_;
  }
  window_bytes_ = std::clamp(window_bytes_, floor_bytes, max_bytes);
}

}  // namespace es::distribution
