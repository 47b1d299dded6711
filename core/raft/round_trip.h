#pragma once
// RoundTrip: measures in ticks the round-trip time of snapshot chunks, and decides when to consider
// a chunk lost. It uses RFC 6298 with chunks instead of segments: the smoothed time plus its
// variation, doubled for each lost chunk. The speed of a link is unknown at first, so chunks start
// small and grow. A chunk that is larger than those measured gets proportionally more time.

#include <cstdint>

namespace es::raft {

class RoundTrip {
 public:
  // The peer acknowledged a chunk of `bytes`, `ticks` after it was first sent. If the chunk was
  // sent again, this overestimates the time, which later measurements correct.
  void add_sample(int64_t ticks, uint64_t bytes);
  // Doubles the timeout after a chunk timed out (RFC 6298 §5.5).
  void back_off();
  void end_back_off() { backoff_exponent_ = 0; }
  // The retransmission timeout for a chunk of `bytes`, from 1 to kMaxTicks.
  int64_t timeout_ticks(uint64_t bytes) const;

  // The longest timeout. RFC 6298 §2.5 requires at least 60 s; this is 60 s with ticks of 100 ms.
  static constexpr int64_t kMaxTicks = 600;
  // Chunks up to this size are cheap to send again: their timeout may be only one tick above the
  // smoothed time. Larger chunks get at least two, because a chunk may be sent just before a tick.
  static constexpr uint64_t kSmallChunkBytes = 16u << 10;

 private:
  uint64_t measured_bytes_ = 0;  // of the largest acknowledged chunk; 0: none yet
  int64_t smoothed_by_8_ = 0;    // SRTT * 8
  int64_t variation_by_4_ = 0;   // RTTVAR * 4
  int backoff_exponent_ = 0;
};

}  // namespace es::raft
