// The public functions, the deadlines, and sending datagrams.

#include "core/gossip/gossip.h"

#include <algorithm>

#include "core/wire/codec.h"

namespace es::gossip {

namespace {
// Members that get rumours at each spread_interval; the default of memberlist's GossipNodes.
constexpr size_t kFanout = 3;
}  // namespace

Gossip::Gossip(Options options, Instant now)
    : options_(std::move(options)),
      start_(options_.start),
      prng_(options_.seed),
      self_{options_.self, MemberState::kAlive, first_incarnation(start_), options_.address},
      now_(now),
      next_probe_(now),
      next_spread_(now),
      next_reconnect_(now),
      next_sync_(now),
      next_rejected_sync_reply_(now),
      next_stale_challenge_(now) {
  ES_ASSERT(!self_.node.empty() && !options_.cluster.empty());
  ES_ASSERT(is_numeric_ip(self_.address.ip) && self_.address.port != 0);
}

void Gossip::tick(Instant now) {
  advance_clock(now);
  run_relay_timeouts(now_);
  run_probe_timeouts(now_);
  run_suspicions(now_);
  if (active() && !watched_.empty() && next_watch_ <= now_) probe_watched(now_);
  if (active() && probe_due() <= now_) start_probe(now_);
  if (active() && next_reconnect_ <= now_) reconnect(now_);
  if (next_spread_ <= now_) spread(now_);
}

Instant Gossip::next_deadline() const {
  Instant next = kNever;
  if (!queue_.empty()) next = earlier(next, next_spread_);
  for (const Relay& relay : relays_) next = earlier(next, relay.deadline);
  if (!active()) return std::max(next, now_);

  for (const NodeId node : table_.suspects())
    next = earlier(next, suspicion_deadline(*table_.find(node)));
  for (const Probe& probe : probes_) next = earlier(next, probe.deadline);
  const bool is_alone = table_.live_count() == 0;
  if (!is_alone) next = earlier(next, probe_due());
  if (!is_alone && !watched_.empty()) next = earlier(next, next_watch_);
  if (table_.dead_count() > 0 || (is_alone && !seeds_.empty()))
    next = earlier(next, next_reconnect_);
  return std::max(next, now_);
}

// Advances the time. If this node was paused, it postpones all timers: the acks of other nodes may
// still be in the socket's buffer.
void Gossip::advance_clock(Instant now) {
  now = std::max(now, now_);
  const Instant due = next_deadline();
  if (due != kNever && now - options_.timing.stall_tolerance > due) {
    postpone_all(now - due);
    health_.degrade(1);
    ++counters_.stalls;
  }
  now_ = now;
}

void Gossip::postpone_all(Duration by) {
  for (Probe& probe : probes_) {
    probe.deadline = probe.deadline + by;
    probe.sent_at = probe.sent_at + by;
  }
  overdue_probes_.clear();  // their acks have waited for this node, not for the link
  for (Relay& relay : relays_) relay.deadline = relay.deadline + by;
  for (const NodeId node : table_.suspects()) table_.find(node)->suspicion->postpone(by);
}

Output Gossip::take_output() { return std::exchange(output_, Output{}); }

void Gossip::join(Instant now, std::vector<SocketAddress> seeds) {
  set_seeds(now, std::move(seeds));
  if (!active()) announce(now_);
  for (const SocketAddress& seed : seeds_) send_join(seed);
  next_reconnect_ = now_ + options_.timing.reconnect_interval;
}

void Gossip::request_members(Instant now, const SocketAddress& to) {
  advance_clock(now);
  if (active()) send_join(to);
}

void Gossip::set_seeds(Instant now, std::vector<SocketAddress> seeds) {
  advance_clock(now);
  std::erase(seeds, self_.address);
  if (seeds.size() > kMaxSeeds) seeds.resize(kMaxSeeds);
  seeds_ = std::move(seeds);
}

void Gossip::leave(Instant now) {
  advance_clock(now);
  self_.state = MemberState::kLeft;
  probes_.clear();
  enqueue_rumour(now_, {self_, NodeId{}});
  next_spread_ = now_;  // this node may stop soon
}

void Gossip::remember(NodeId node) { forgotten_.erase(node); }

void Gossip::forget(NodeId node) {
  ES_ASSERT(node != self_.node);
  table_.erase(node);
  queue_.forget(node);
  std::erase_if(probes_, [&](const Probe& probe) { return probe.target == node; });
  std::erase_if(relays_, [&](const Relay& relay) { return relay.target == node; });
  datagram_guard_.forget(node);
  sync_guard_.forget(node);
  forgotten_.insert(node);
}

void Gossip::set_address(Instant now, SocketAddress address) {
  ES_ASSERT(is_numeric_ip(address.ip) && address.port != 0);
  advance_clock(now);
  if (address == self_.address) return;
  self_.address = std::move(address);
  if (active()) announce(now_);
}

// Sends rumours to a few random members. SWIM only attaches rumours to probes. Separate datagrams
// reach all members in tenths of a second instead of probe intervals, and cost nothing when there
// are no rumours.
void Gossip::spread(Instant now) {
  const std::vector<NodeId> targets = table_.draw_live(kFanout, prng_);
  if (targets.empty()) queue_.clear();  // new members get the whole table
  for (const NodeId node : targets) {
    if (queue_.empty() || now < pacer_.paused_until()) break;
    send(table_.find(node)->record.address, node, Spread{});
  }
  next_spread_ = std::max(now + options_.timing.spread_interval, pacer_.paused_until());
}

// Other members pause, too, so refutations need longer. Part of the pause still counts, so that a
// death is detected however long the congestion lasts.
void Gossip::pace(size_t sent_bytes) {
  const Duration pause = pacer_.record_sent(now_, sent_bytes, live_members());
  for (const NodeId node : table_.suspects()) table_.find(node)->suspicion->postpone(pause * 3 / 4);
}

// Sends a datagram, filled up with rumours: first the required ones, then others that fit.
void Gossip::send(const SocketAddress& to, NodeId recipient, Body body, std::vector<Rumour> first) {
  if (output_.datagrams.size() == kMaxDatagramsOut) {
    ++counters_.overflow;
    return;
  }
  // Lifeguard §IV-C, the buddy system: a suspect learns about the suspicion first, so that its ack
  // can refute it.
  const Member* member = table_.find(recipient);
  if (first.empty() && member != nullptr && member->record.state == MemberState::kSuspect) {
    first.push_back({member->record, self_.node});
  }
  Packet packet{options_.cluster, self_.node, std::move(body), std::move(first), 0, 0};
  if (start_ != 0) {
    packet.start = start_;
    packet.number = datagram_guard_.next_number();
  }
  std::string bytes = wire::encode(packet);
  if (!queue_.empty() && pacer_.paused_until() <= now_) {
    std::vector<Rumour> more = queue_.take(kMaxDatagramBytes - bytes.size(), live_members());
    std::move(more.begin(), more.end(), std::back_inserter(packet.rumours));
    bytes = wire::encode(packet);
    pace(bytes.size());
  }
  ES_ASSERT(bytes.size() <= kMaxDatagramBytes);
  output_.datagrams.push_back({to, std::move(bytes)});
}

}  // namespace es::gossip
