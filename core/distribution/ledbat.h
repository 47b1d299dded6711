#pragma once
// Ledbat: the congestion window of a transfer that yields to all other traffic, after LEDBAT
// (RFC 6817). It keeps the queue that the transfer builds at the bottleneck below a target delay.
//
// Unlike in the RFC, it runs at the receiver, above TCP, and measures round
// trips. Its decrease is multiplicative, as in LEDBAT++, because TCP hides losses from it. And
// transfers that share a node divide the target and the limits among them: one that starts late
// takes the queue of the others for its base delay (RFC 6817 §4.4), so their targets add up.

#include <array>
#include <cstdint>

#include "core/base/time.h"

namespace es::distribution {

class Ledbat {
 public:
  // Of all flows together. Far below Raft's election timeout and the timeout of a gossip probe, and
  // above the scheduling delay of a busy board.
  static constexpr Duration kTarget = milliseconds(80);
  // Of all flows together. The minimum takes kTarget at 2 Mbit/s; less would multiply the messages
  // where a busy processor causes the delay. The maximum fills 1 Gbit/s up to a round trip of 4 ms.
  static constexpr int64_t kMinWindowBytes = 20 << 10;
  static constexpr int64_t kMaxWindowBytes = 512 << 10;
  // Of one flow, however many there are. It fits into one packet.
  static constexpr int64_t kMinRequestBytes = 1 << 10;

  struct Sample {
    Duration round_trip;  // without the time that the request has waited at the sender
    int64_t bytes = 0;
    int64_t flight_bytes = 0;  // requested and not received, including `bytes`
    int64_t flows = 1;         // that share the sender's or the receiver's link; at least 1
  };
  void on_reply(const Sample& sample);

  // How many bytes may be requested and not received; at least kMinRequestBytes.
  int64_t window_bytes() const { return window_bytes_; }

 private:
  static constexpr Duration kUnknown = hours(1);

  int64_t window_bytes_ = kMinRequestBytes;
  // The shortest round trip. It never expires, or the transfer's own queue would become part of it
  // and grow. So use a new object after a pause.
  Duration base_delay_ = kUnknown;
  // The last round trips, the newest first. A few late replies are noise, not a queue.
  std::array<Duration, 4> current_delays_{kUnknown, kUnknown, kUnknown, kUnknown};
};

}  // namespace es::distribution
