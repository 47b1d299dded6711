// The failure detector: direct probes, probes through other members, and timeouts.

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/gossip/gossip.h"

namespace es::gossip {

namespace {
// SWIM's k (§3.1), with the default of memberlist's IndirectChecks.
constexpr size_t kIndirectProbes = 3;
// Forged messages cause challenges, which must leave room for probes.
constexpr auto kMaxChallenges = static_cast<std::ptrdiff_t>(kMaxProbes / 2);
}  // namespace

Instant Gossip::draw_next_probe(Instant now) {
  const Duration interval = health_.scale(options_.timing.probe_interval);
  const auto jitter = static_cast<int64_t>(prng_.below(static_cast<uint64_t>(interval.ns / 5) + 1));
  return now + interval - interval / 10 + nanoseconds(jitter);
}

// A random time of last contact for a new member, within one round of probes. Otherwise, nodes that
// met at the same time would always probe in the same order.
Instant Gossip::draw_initial_contact(Instant now) {
  const Duration round = options_.timing.probe_interval * static_cast<int64_t>(live_members());
  return now - nanoseconds(static_cast<int64_t>(prng_.below(static_cast<uint64_t>(round.ns))));
}

// A member that others suspect but this node does not comes first, to confirm or refute the
// suspicion soon. Next is the member with the oldest contact, so each member is probed after at
// most n-1 probes (SWIM §4.3, time-bounded completeness). After a probe of a member that has never
// sent an ack, and sends none now, the next probe goes to one that has. So hundreds of invented
// members at most double the time to detect the death of a known one.
Member* Gossip::next_to_probe() {
  Member* chosen = nullptr;
  const auto rank = [&](const Member& member) {
    const bool unconfirmed = member.suspicion && !member.suspicion->reported_by(self_.node);
    return std::tuple(prefers_acked_ && member.has_acked, unconfirmed, -member.last_contact.ns);
  };
  for (auto& [node, member] : table_.all()) {
    if (!member.record.live() || is_being_probed(node)) continue;
    if (chosen == nullptr || rank(member) > rank(*chosen)) chosen = &member;
  }
  return chosen;
}

// A challenge does not count as a probe: any node can cause one, and a missing ack has no effect.
bool Gossip::is_being_probed(NodeId node) const {
  return std::any_of(probes_.begin(), probes_.end(), [&](const Probe& probe) {
    return probe.target == node && !probe.is_challenge;
  });
}

// A suspicion needs confirmation, and only its own probes restore the health of this node.
Instant Gossip::probe_due() const {
  const bool is_idle = table_.suspects().empty() && health_.score() == 0;
  return is_idle ? std::max(next_probe_, contacts_expire_) : next_probe_;
}

void Gossip::start_probe(Instant now) {
  next_probe_ = draw_next_probe(now);
  if (probes_.size() == kMaxProbes) return;
  Member* member = next_to_probe();
  if (member == nullptr) return;
  prefers_acked_ = !member->has_acked;
  send_probe(now, *member);
}

void Gossip::watch(Instant now, NodeId node) {
  // A deadline in the past would look like a stall.
  if (std::exchange(watched_, node) != node) next_watch_ = std::max(next_watch_, now);
}

void Gossip::probe_watched(Instant now) {
  next_watch_ = now + health_.scale(options_.timing.watch_interval);
  Member* member = table_.find(watched_);
  if (member == nullptr || !member->record.live()) return;
  if (probes_.size() < kMaxProbes && !is_being_probed(watched_)) send_probe(now, *member);
}

void Gossip::send_probe(Instant now, Member& member) {
  record_contact(now, member);
  ++counters_.probes;
  const uint64_t sequence = draw_sequence();
  const Instant deadline =
      now + std::max(health_.scale(options_.timing.probe_timeout), member.extra_timeout / 2);
  probes_.push_back({sequence, member.record.node, deadline, false, false, {}, 0, 0, now});
  send(member.record.address, member.record.node, Ping{sequence, member.record.node, digest()});
}

// Both ends of a pair have the same last contact. The jitter decides which one probes next.
void Gossip::record_contact(Instant now, Member& member) {
  member.last_contact = now;
  const Duration interval = options_.timing.contact_interval;
  Instant oldest = now;
  for (const auto& [node, other] : table_.all()) {
    if (!other.record.live()) continue;
    oldest = earlier(oldest, other.last_contact);
    // In a large cluster, this happens after a member or two.
    if (!other.has_acked || oldest + interval <= now) return;
  }
  const auto jitter = static_cast<int64_t>(prng_.below(static_cast<uint64_t>(interval.ns / 7) + 1));
  contacts_expire_ = oldest + interval + nanoseconds(jitter);
}

void Gossip::record_missed_ack(Instant now, NodeId node) {
  if (Member* member = table_.find(node)) member->steady_from = now + options_.timing.steady_delay;
}

bool Gossip::is_steady(NodeId node) const {
  const Member* member = table_.find(node);
  return member != nullptr && member->record.state == MemberState::kAlive &&
         member->steady_from <= now_;
}

// The upper half never repeats, and the lower half differs after a restart. So no replayed ack can
// match it, and a node that did not see it can hardly guess it.
uint64_t Gossip::draw_sequence() { return ++sequence_counter_ << 32 | prng_.next() >> 32; }

// Registers a challenge to `node` and returns its sequence. Returns 0, which expects no ack, if
// `node` or too many other members already have one.
uint64_t Gossip::register_challenge(Instant now, NodeId node, const SocketAddress& address) {
  const auto is_pending = [&](const Probe& probe) {
    return probe.target == node && probe.is_challenge;
  };
  const auto challenges = std::count_if(probes_.begin(), probes_.end(),
                                        [](const Probe& probe) { return probe.is_challenge; });
  if (challenges == kMaxChallenges || probes_.size() == kMaxProbes ||
      std::any_of(probes_.begin(), probes_.end(), is_pending))
    return 0;
  const uint64_t sequence = draw_sequence();
  probes_.push_back(
      {sequence, node, now + options_.timing.probe_timeout, false, true, address, 0, 0});
  return sequence;
}

// Pings the member to learn whether it is alive, and with which incarnation. Returns false if no
// challenge can be sent now.
bool Gossip::challenge(Instant now, NodeId node, const SocketAddress& address) {
  const uint64_t sequence = register_challenge(now, node, address);
  if (sequence != 0) send(address, node, Ping{sequence, node, 0});
  return sequence != 0;
}

// Applies the incarnation from a member's own ack. It counts even where rumours do not: far above
// the known incarnation, or at the end of the range.
void Gossip::apply_acked_incarnation(Instant now, const Probe& probe, uint64_t incarnation) {
  if (incarnation == 0) return;
  Member* member = table_.find(probe.target);
  if (member == nullptr) {
    if (!probe.is_challenge) return;
    MemberRecord record{probe.target, MemberState::kAlive, incarnation, probe.address};
    member = table_.insert(record, now);
    if (member == nullptr)
      ++counters_.overflow;
    else
      update_member(now, *member, {std::move(record), NodeId{}});
    return;
  }
  const MemberRecord& held = member->record;
  const bool at_maximum = held.incarnation == kMaxIncarnation && incarnation == kMaxIncarnation;
  if (incarnation <= held.incarnation && !(at_maximum && held.state != MemberState::kAlive)) return;
  MemberRecord record = held;
  record.state = MemberState::kAlive;
  record.incarnation = incarnation;
  if (probe.is_challenge) record.address = probe.address;
  update_member(now, *member, {std::move(record), NodeId{}});
}

void Gossip::run_probe_timeouts(Instant now) {
  for (size_t i = 0; i < probes_.size();) {
    if (probes_[i].deadline > now) {
      ++i;
    } else if (probes_[i].is_challenge) {
      probes_.erase(probes_.begin() + static_cast<std::ptrdiff_t>(i));
    } else if (!probes_[i].indirect) {
      send_indirect_probes(now, probes_[i]);
      ++i;
    } else {
      const Probe failed = probes_[i];
      probes_.erase(probes_.begin() + static_cast<std::ptrdiff_t>(i));
      probe_failed(now, failed);
    }
  }
}

// SWIM §3.1: k members probe for this node, so that one bad link does not cause a suspicion.
void Gossip::send_indirect_probes(Instant now, Probe& probe) {
  record_missed_ack(now, probe.target);
  output_.missed_acks.push_back(probe.target);
  record_overdue(probe);
  probe.indirect = true;
  probe.deadline = now + health_.scale(options_.timing.indirect_timeout);
  const Member* member = table_.find(probe.target);
  if (member == nullptr) return;
  for (const NodeId relay : table_.draw_relays(kIndirectProbes, probe.target, prng_)) {
    send(table_.find(relay)->record.address, relay,
         PingRequest{probe.sequence, probe.target, member->record.address});
    ++probe.nacks_due;
  }
}

// Lifeguard §IV-A: relays that do not even send a nack indicate a fault of this node's own link. So
// this node lowers its health by the number of missing nacks, not by the failure. Without relays,
// the cause is unknown.
void Gossip::probe_failed(Instant now, const Probe& probe) {
  ++counters_.probes_failed;
  health_.degrade(probe.nacks_due == 0 ? 1 : probe.nacks_due - probe.nacks);
  Member* member = table_.find(probe.target);
  if (member == nullptr || !member->record.live()) return;
  suspect(now, *member, self_.node);
}

void Gossip::run_relay_timeouts(Instant now) {
  for (const Relay& relay : relays_) {
    if (relay.deadline > now) continue;
    send(relay.requester, NodeId{}, Nack{relay.requester_sequence});
    if (relay.is_at_known_address) record_missed_ack(now, relay.target);
  }
  std::erase_if(relays_, [&](const Relay& relay) { return relay.deadline <= now; });
}

}  // namespace es::gossip
