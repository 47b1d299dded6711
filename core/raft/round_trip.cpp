#include "core/raft/round_trip.h"

#include <algorithm>
#include <cstdlib>

namespace es::raft {
namespace {

// 2^9 times the shortest timeout is close to kMaxTicks, so more doublings would gain little.
constexpr int kMaxBackoffExponent = 9;

}  // namespace

void RoundTrip::add_sample(int64_t ticks, uint64_t bytes) {
  backoff_exponent_ = 0;
  const int64_t sample = std::clamp<int64_t>(ticks, 0, kMaxTicks);
  if (measured_bytes_ == 0 || bytes > measured_bytes_) {
    measured_bytes_ = std::max<uint64_t>(bytes, 1);
    smoothed_by_8_ = sample * 8;
    variation_by_4_ = sample * 2;
    return;
  }
  const int64_t error = sample - smoothed_by_8_ / 8;
  smoothed_by_8_ += error;
  variation_by_4_ += std::abs(error) - variation_by_4_ / 4;
}

void RoundTrip::back_off() {
  backoff_exponent_ = std::min(backoff_exponent_ + 1, kMaxBackoffExponent);
}

int64_t RoundTrip::timeout_ticks(uint64_t bytes) const {
  const int64_t smoothed = smoothed_by_8_ / 8;
  int64_t ticks = 1;
  if (measured_bytes_ != 0 && bytes > measured_bytes_) {
    const uint64_t ratio = std::min<uint64_t>((bytes - 1) / measured_bytes_ + 1, 64);
    ticks = 2 * (smoothed + 1) * static_cast<int64_t>(ratio);
  } else if (measured_bytes_ != 0) {
    const int64_t least = bytes > kSmallChunkBytes ? 2 : 1;
    ticks = smoothed + std::max({least, smoothed / 2, variation_by_4_});
  }
  return std::min(ticks << backoff_exponent_, kMaxTicks);
}

}  // namespace es::raft
