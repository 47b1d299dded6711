// Handles received datagrams, with one function per kind.

#include <algorithm>
#include <utility>

#include "core/gossip/gossip.h"

namespace es::gossip {

namespace {
// How long messages from a member may still arrive after it left. Must be above the time in which
// it spreads its leave announcement: a few spread intervals.
constexpr Duration kLeaveGracePeriod = seconds(2);
}  // namespace

void Gossip::receive(Instant now, const SocketAddress& from, std::string_view datagram) {
  advance_clock(now);
  Result<Packet> decoded = decode_datagram(datagram);
  if (!decoded) {
    ++counters_.malformed;
    return;
  }
  const Packet& packet = *decoded;
  if (packet.cluster != options_.cluster) {
    ++counters_.foreign;
    return;
  }
  if (is_forgotten(packet.from)) {
    ++counters_.forgotten;
    return;
  }
  if (packet.from == self_.node) {
    ++counters_.misdirected;
    return;
  }
  if (!active()) return;
  if (is_awaited_ack(packet)) {
    datagram_guard_.resynchronize(now_, packet.from, packet.start, packet.number);
  } else if (!datagram_guard_.accept(now_, packet.from, packet.start, packet.number)) {
    ++counters_.replayed;
    challenge_sender(now_, from, packet);
    return;
  }
  // Rumours first: if a probe brings a suspicion of this node, the ack then carries the refutation.
  for (const Rumour& rumour : packet.rumours) apply_rumour(now_, rumour);
  correct_sender(now_, from, packet);
  std::visit([&](const auto& body) { handle(now_, from, packet.from, body); }, packet.body);
}

// Whether this packet is the sender's ack for a probe or challenge by this node: see ReplayGuard.
// Any node with the key can make this node ping any address, with a rumour or a ping-req. So the
// ack of a live member counts only if the challenge went to its known address.
bool Gossip::is_awaited_ack(const Packet& packet) const {
  const auto* ack = std::get_if<Ack>(&packet.body);
  if (ack == nullptr || !ack->node.empty()) return false;
  const Member* member = table_.find(packet.from);
  return std::any_of(probes_.begin(), probes_.end(), [&](const Probe& probe) {
    if (probe.sequence != ack->sequence || probe.target != packet.from) return false;
    return !probe.is_challenge || member == nullptr || !member->record.live() ||
           probe.address == member->record.address;
  });
}

// The number of this packet was used before or is too old, because of a replayed or forged packet.
// An ack from the sender ends the effect of a forged packet, and is newer than all replays. A
// packet that is older than the last ack is most likely a replay, unless the ack was forged. In
// this case, send only one challenge per probe_interval, so that replays cannot cause endless
// challenges. If the packet is a probe and a challenge is sent, ack the probe, too. This changes
// nothing here, and the victim of a forged packet does not see all other nodes as silent.
void Gossip::challenge_sender(Instant now, const SocketAddress& from, const Packet& packet) {
  if (!datagram_guard_.may_be_genuine(packet.from, packet.start, packet.number)) {
    if (now < next_stale_challenge_) return;
    next_stale_challenge_ = now + options_.timing.probe_interval;
  }
  const Member* member = table_.find(packet.from);
  const bool alive = member != nullptr && member->record.live();
  if (!challenge(now, packet.from, alive ? member->record.address : from)) return;
  const auto* ping = std::get_if<Ping>(&packet.body);
  if (ping != nullptr && ping->target == self_.node) acknowledge(from, packet.from, *ping);
}

void Gossip::acknowledge(const SocketAddress& to, NodeId sender, const Ping& ping) {
  const uint64_t other_digest = ping.digest == digest() ? 0 : digest();
  send(to, sender, Ack{ping.sequence, NodeId{}, other_digest, self_.incarnation});
}

// If this node considers the sender dead, or knows a newer record than the sender uses (after a
// restart, for example), it sends this record at once. The sender refutes it with a higher
// incarnation.
void Gossip::correct_sender(Instant now, const SocketAddress& from, const Packet& packet) {
  const Member* member = table_.find(packet.from);
  if (member == nullptr) return;
  const MemberRecord& held = member->record;
  const bool outdated =
      std::any_of(packet.rumours.begin(), packet.rumours.end(), [&](const Rumour& rumour) {
        return rumour.record.node == packet.from && rumour.record.state == MemberState::kAlive &&
               rumour.record != held && !rumour.record.supersedes(held);
      });
  // Messages of a node that is leaving need no reply. A node that continues to send has not left,
  // whatever other nodes say.
  const bool leaving =
      held.state == MemberState::kLeft && !outdated && now - member->since < kLeaveGracePeriod;
  if (leaving || (held.live() && !outdated)) return;
  send(from, packet.from, Spread{}, {{held, self_.node}});
  // At the end of the range, it has no higher incarnation to announce, so challenge it.
  if (!held.live() && held.incarnation == kMaxIncarnation) challenge(now, packet.from, from);
}

void Gossip::handle(Instant now, const SocketAddress& from, NodeId sender, const Ping& ping) {
  if (ping.target != self_.node) {
    ++counters_.misdirected;
    return;
  }
  acknowledge(from, sender, ping);
  Member* member = table_.find(sender);
  // A probe from a member shows as much as a probe to it. This node still probes a member that
  // sends but receives nothing: Lifeguard slows down the probes of that member, so it soon has the
  // oldest contact.
  if (member != nullptr) record_contact(now, *member);
  compare_digest(now, from, ping.digest);
}

void Gossip::handle(Instant now, const SocketAddress& from, NodeId, const PingRequest& request) {
  if (relays_.size() == kMaxRelays) {
    ++counters_.overflow;
    return;
  }
  const uint64_t sequence = draw_sequence();
  const Member* target = table_.find(request.target);
  relays_.push_back({sequence, request.sequence, request.target, from,
                     now + options_.timing.relay_timeout,
                     target != nullptr && target->record.address == request.address});
  send(request.address, request.target, Ping{sequence, request.target, 0});
}

void Gossip::handle(Instant now, const SocketAddress& from, NodeId sender, const Ack& ack) {
  const NodeId target = ack.node.empty() ? sender : ack.node;
  const auto relay = std::find_if(relays_.begin(), relays_.end(), [&](const Relay& one) {
    return one.sequence == ack.sequence && one.target == sender;
  });
  if (ack.node.empty()) measure_round_trip(now, sender, ack.sequence);
  const bool is_relayed = relay != relays_.end();
  if (is_relayed) {
    send(relay->requester, NodeId{}, Ack{relay->requester_sequence, sender, 0, 0});
    relays_.erase(relay);
  }
  const auto probe = std::find_if(probes_.begin(), probes_.end(), [&](const Probe& one) {
    return one.sequence == ack.sequence && one.target == target;
  });
  const bool is_in_time = is_relayed || (probe != probes_.end() && !probe->indirect);
  // A relay's ack always follows the direct timeout, and nothing waits for sequence 0.
  const bool is_late = !is_in_time && ack.node.empty() && ack.sequence != 0;
  if (is_late) {
    pacer_.record_late_ack(now);
    health_.degrade(1);
  }
  if (probe != probes_.end()) {
    const Probe acked_probe = *probe;
    probes_.erase(probe);
    if (!acked_probe.is_challenge && !is_late) health_.improve();
    if (ack.node.empty()) apply_acked_incarnation(now, acked_probe, ack.incarnation);
    Member* member = ack.node.empty() ? table_.find(sender) : nullptr;
    if (member != nullptr && !std::exchange(member->has_acked, true)) prefers_acked_ = false;
    if (member != nullptr && !acked_probe.is_challenge) member->acked_from = from;
  }
  compare_digest(now, from, ack.digest);
}

void Gossip::handle(Instant, const SocketAddress&, NodeId, const Nack& nack) {
  for (Probe& probe : probes_) {
    if (probe.sequence == nack.sequence && probe.nacks < probe.nacks_due) ++probe.nacks;
  }
}

// A new member gets one datagram of rumours at once, and the whole table over the reliable channel.
void Gossip::handle(Instant, const SocketAddress& from, NodeId sender, const Join&) {
  send(from, sender, Spread{}, {{self_, NodeId{}}});
  request_table(from);
}

void Gossip::handle(Instant, const SocketAddress&, NodeId, const Spread&) {}

}  // namespace es::gossip
