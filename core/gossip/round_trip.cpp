// Timeouts that follow the round trip. A router that buffers seconds of a download delays every
// datagram by that much, although the link works. The queue grows no faster than the time passes, so
// a late ack announces it before any suspicion can end. A member that has lost its power sends no
// late ack, and is found as fast as ever.

#include <algorithm>

#include "core/gossip/gossip.h"

namespace es::gossip {

namespace {

// A suspicion and its refutation take one round trip, in which the queue may double. A lost segment
// of a session costs another two.
constexpr int64_t kRoundTripsToWait = 4;
constexpr Duration kMaxExtraTimeout = seconds(16);

}  // namespace

void Gossip::record_overdue(const Probe& probe) {
  if (overdue_probes_.size() == kMaxOverdueProbes) overdue_probes_.pop_front();
  overdue_probes_.push_back(probe);
}

void Gossip::measure_round_trip(Instant now, NodeId sender, uint64_t sequence) {
  const auto is_acked = [&](const Probe& one) {
    return one.sequence == sequence && one.target == sender && !one.is_challenge;
  };
  Instant sent_at;
  if (const auto probe = std::ranges::find_if(probes_, is_acked); probe != probes_.end())
    sent_at = probe->sent_at;
  else if (const auto late = std::ranges::find_if(overdue_probes_, is_acked);
           late != overdue_probes_.end())
    sent_at = late->sent_at;
  else
    return;
  std::erase_if(overdue_probes_, is_acked);
  const Timing& timing = options_.timing;
  const Duration round_trip = now - sent_at;
  Member* const member = table_.find(sender);
  if (member == nullptr || round_trip > timing.max_round_trip) return;
  const Duration extra = round_trip <= timing.probe_timeout
                             ? Duration{}
                             : std::min(round_trip * kRoundTripsToWait, kMaxExtraTimeout);
  if (extra != Duration{}) record_missed_ack(now, sender);
  if (extra < member->extra_timeout && now < member->extra_timeout_at + timing.round_trip_ttl)
    return;
  if (extra != member->extra_timeout) output_.extra_timeouts.push_back(sender);
  member->extra_timeout = extra;
  member->extra_timeout_at = now;
}

}  // namespace es::gossip
