#include "core/gossip/replay_guard.h"

#include <algorithm>

namespace es::gossip {

bool ReplayGuard::accept(Instant now, NodeId sender, uint64_t start, uint64_t number) {
  const auto found = senders_.find(sender);
  if (number == 0) return found == senders_.end();
  if (found == senders_.end()) {
    evict_if_full();
    senders_[sender] = {start, number, 1, now, {}};
    return true;
  }
  Sender& held = found->second;
  if (start > held.start) {
    held = {start, number, 1, now, held.last_reply};
    return true;
  }
  if (start < held.start) return false;
  if (number > held.highest) {
    const uint64_t ahead = number - held.highest;
    held.seen = ahead < kWindow ? held.seen << ahead : 0;
    held.highest = number;
  }
  const uint64_t behind = held.highest - number;
  if (behind >= kWindow) return false;
  const uint64_t bit = uint64_t{1} << behind;
  if ((held.seen & bit) != 0) return false;
  held.seen |= bit;
  held.last = now;
  return true;
}

void ReplayGuard::resynchronize(Instant now, NodeId sender, uint64_t start, uint64_t number) {
  if (number == 0) return forget(sender);
  // It is unknown which of the earlier numbers were accepted, so refuse them all.
  if (!accept(now, sender, start, number))
    senders_[sender] = {start, number, ~uint64_t{0}, now, {}};
  senders_[sender].last_reply = {start, number};
}

bool ReplayGuard::may_be_genuine(NodeId sender, uint64_t start, uint64_t number) const {
  const auto found = senders_.find(sender);
  return found != senders_.end() && std::pair(start, number) > found->second.last_reply;
}

void ReplayGuard::evict_if_full() {
  if (senders_.size() < kMaxSenders) return;
  senders_.erase(
      std::min_element(senders_.begin(), senders_.end(),
                       [](const auto& a, const auto& b) { return a.second.last < b.second.last; }));
}

}  // namespace es::gossip
