// Checks and applies rumours, starts and ends suspicions, and refutes rumours about this node.

#include <utility>

#include "core/gossip/gossip.h"

namespace es::gossip {

void Gossip::apply_rumour(Instant now, Rumour rumour) {
  const NodeId node = rumour.record.node;
  if (is_forgotten(node)) return;
  if (node == self_.node) {
    refute(now, rumour.record);
    return;
  }
  Member* member = table_.find(node);
  if (!is_plausible(rumour.record, member)) {
    challenge(now, node, rumour.record.address);
    return;
  }
  if (!may_confirm(rumour)) rumour.reporter = NodeId{};
  if (member == nullptr) {
    member = table_.insert(rumour.record, draw_initial_contact(now));
    if (member == nullptr) {
      ++counters_.overflow;
      return;
    }
    update_member(now, *member, std::move(rumour));
    return;
  }
  const MemberRecord& held = member->record;
  if (rumour.record.state == MemberState::kDead && held.state != MemberState::kDead &&
      !is_expected_death(now, *member, rumour.record)) {
    rumour.record.state = MemberState::kSuspect;  // why: see gossip.h
  }
  if (rumour.record.supersedes(held)) {
    update_member(now, *member, std::move(rumour));
  } else if (member->suspicion && rumour.record.state == MemberState::kSuspect &&
             rumour.record.incarnation == held.incarnation && !rumour.reporter.empty()) {
    suspect(now, *member, rumour.reporter);
  }
}

// A member raises its incarnation in small steps. A large step is forged, or this node missed the
// steps between. At the end of the range, a member cannot refute an accusation with a higher
// incarnation, so this node accepts none there.
bool Gossip::is_plausible(const MemberRecord& record, const Member* member) const {
  if (member != nullptr && record.incarnation == kMaxIncarnation &&
      member->record.incarnation == kMaxIncarnation) {
    return record.state <= member->record.state;
  }
  const uint64_t held = member == nullptr ? kMaxIncarnation / 2 : member->record.incarnation;
  return record.incarnation <= held || record.incarnation - held <= kMaxIncarnationJump;
}

// Only the suspicions of live members shorten the time to refute. Rumours without a reporter do
// not, and a member cannot report itself. This node knows its own suspicions without a rumour.
bool Gossip::may_confirm(const Rumour& rumour) const {
  if (rumour.reporter == rumour.record.node) return false;
  const Member* reporter = table_.find(rumour.reporter);
  return reporter != nullptr && reporter->record.live();
}

// Another node's suspicion timed out. This node accepts the death if it suspects the member itself,
// or if there was enough time for a refutation to arrive.
bool Gossip::is_expected_death(Instant now, const Member& member,
                               const MemberRecord& record) const {
  if (!member.suspicion || record.incarnation != member.record.incarnation) return false;
  if (now - member.since < member.extra_timeout) return false;  // the other node may not know it
  return member.suspicion->reported_by(self_.node) ||
         now - member.since >= options_.timing.min_suspicion_timeout / 2;
}

// SWIM §4.2: only the member itself raises its incarnation, to show that it is alive. It also does
// so when another node remembers it from before a restart.
void Gossip::refute(Instant now, const MemberRecord& record) {
  if (record.incarnation < self_.incarnation || record == self_) return;
  if (record.state == MemberState::kSuspect || record.state == MemberState::kDead) {
    health_.degrade(1);  // Lifeguard §IV-A: this node may be slow
  }
  self_.incarnation = record.incarnation;
  announce(now);
}

uint64_t Gossip::first_incarnation(uint64_t start) {
  return std::min(start, kMaxIncarnation / kIncarnationsPerStart / 2) * kIncarnationsPerStart;
}

void Gossip::raise_start(Instant now, uint64_t start) {
  if (start <= start_) return;
  start_ = start;
  self_.incarnation = std::max(self_.incarnation, first_incarnation(start));
  announce(now);
}

// Announces that this node is alive, with a new incarnation.
void Gossip::announce(Instant now) {
  self_.state = MemberState::kAlive;
  if (self_.incarnation < kMaxIncarnation) ++self_.incarnation;
  enqueue_rumour(now, {self_, NodeId{}});
}

// Pre: the rumour is about `member` and supersedes the known record, or `member` is new.
void Gossip::update_member(Instant now, Member& member, Rumour rumour) {
  // A suspicion of a higher incarnation is a new one, and gets its own time to be refuted.
  const bool is_new_state =
      member.record.state != rumour.record.state || rumour.record.state == MemberState::kSuspect;
  if (is_new_state || member.since == Instant{}) member.since = now;
  table_.set_record(member, rumour.record);
  // If the new address is false, no probe would tell the member of the rumour.
  if (!member.acked_from.empty() && member.acked_from != rumour.record.address)
    send(member.acked_from, rumour.record.node, Spread{}, {rumour});
  member.suspicion.reset();
  if (rumour.record.state == MemberState::kSuspect) {
    member.suspicion.emplace(options_.timing, now, live_members(), rumour.reporter);
  }
  output_.events.push_back(rumour.record);
  enqueue_rumour(now, std::move(rumour));
}

// `reporter` suspects a live member.
void Gossip::suspect(Instant now, Member& member, NodeId reporter) {
  if (!member.suspicion) {
    MemberRecord record = member.record;
    record.state = MemberState::kSuspect;
    update_member(now, member, {std::move(record), reporter});
  } else if (member.suspicion->confirm(reporter)) {
    enqueue_rumour(now, {member.record, reporter});
  }
}

void Gossip::run_suspicions(Instant now) {
  if (!active()) return;
  const std::vector<NodeId> suspects(table_.suspects().begin(), table_.suspects().end());
  for (const NodeId node : suspects) {
    Member& member = *table_.find(node);
    if (suspicion_deadline(member) > now) continue;
    MemberRecord record = member.record;
    record.state = MemberState::kDead;
    update_member(now, member, {std::move(record), self_.node});
  }
}

void Gossip::enqueue_rumour(Instant now, Rumour rumour) {
  if (queue_.empty() && next_spread_ < now) next_spread_ = now;
  queue_.push(std::move(rumour));
}

}  // namespace es::gossip
