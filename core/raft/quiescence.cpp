// Quiescence, as in CockroachDB: an idle group stops its heartbeats while its owners run a cheaper
// failure detector (docs/internals/design/consensus.md#quiescence).
//
// Followers agree in their heartbeat replies, and the leader announces quiescence in a heartbeat
// that needs no reply. A member that unquiesces notifies the others: the leader with an ordinary
// heartbeat, a follower with a reply that no longer agrees. A follower whose reply is lost times
// out, and its pre-vote unquiesces the others. Quiescence only stops timers, and Raft's safety does
// not depend on them (Raft §5.6).

#include <algorithm>

#include "core/raft/raft.h"

namespace es::raft {
namespace {

// A quiescent leader repeats its announcement at each tick. Its ticks and those of a follower are
// not in step, so two may pass between announcements. After more, the follower unquiesces.
constexpr int kMaxUnannouncedTicks = 2;

}  // namespace

void Raft::allow_quiescence(bool allowed) {
  quiescence_allowed_ = allowed;
  if (!allowed) unquiesce();
}

// The silence before the owner noticed it counts as the first part of an election timeout.
void Raft::report_leader_unreachable() {
  allow_quiescence(false);
  const auto* following = std::get_if<Following>(&state_);
  if (following == nullptr || following->activity != Activity::kWaking) return;
  election_elapsed_ = std::max<int64_t>(election_elapsed_, options_.election_ticks - 2);
}

bool Raft::is_quiescent() const {
  if (const Leading* lead = leading()) return lead->quiescent;
  const auto* following = std::get_if<Following>(&state_);
  return following != nullptr && following->activity == Activity::kQuiescent;
}

// Whether this member has nothing to write, to commit or to wait for.
bool Raft::may_quiesce() const {
  return quiescence_allowed_ && commit_ == log_.last_index() && !has_unsaved() &&
         batches_.empty() && !is_healing() && !incoming_ && forwarded_reads_.empty();
}

// Called before each heartbeat of the leader's timer.
void Raft::maybe_quiesce() {
  Leading& lead = *leading();
  const auto every_peer = [&](auto holds) {
    return std::all_of(lead.peers.begin(), lead.peers.end(),
                       [&](const auto& peer) { return holds(peer.second); });
  };
  const bool is_idle =
      may_quiesce() && lead.reads.empty() && lead.transferee == kNoPeer &&
      every_peer([&](const Progress& peer) { return peer.may_quiesce && peer.match == commit_; });
  lead.idle_heartbeats = is_idle ? lead.idle_heartbeats + 1 : 0;
  // The owner reads recent_active during the whole quiescence.
  lead.quiescent = lead.idle_heartbeats > options_.heartbeats_before_quiescence &&
                   every_peer([](const Progress& peer) { return peer.recent_active; });
}

// Returns false if this follower does not quiesce, and must reply.
bool Raft::accept_quiescence(const Heartbeat& heartbeat) {
  if (!heartbeat.quiesce || heartbeat.commit != commit_ || !may_quiesce()) return false;
  std::get<Following>(state_).activity = Activity::kQuiescent;
  return true;
}

// Repeating the announcement detects a follower that has lost its state unnoticed.
void Raft::tick_quiescent() {
  if (leading() != nullptr) return broadcast_heartbeat();
  if (++std::get<Following>(state_).unannounced_ticks > kMaxUnannouncedTicks) unquiesce();
}

// Whether a quiescent member must unquiesce for this message. Messages from a follower's leader
// reset its activity in accept_leader().
bool Raft::ends_quiescence(const Message& message) const {
  if (message.term != hard_.term) return true;
  if (is_from_leader(message.body)) return message.from != leader();
  const auto* reply = std::get_if<HeartbeatReply>(&message.body);
  return reply == nullptr || !reply->may_quiesce;
}

void Raft::unquiesce() {
  if (Leading* lead = leading()) {
    lead->idle_heartbeats = 0;
    if (!std::exchange(lead->quiescent, false)) return;
    // A membership change must not rely on replies from before the quiescence.
    for (auto& [id, peer] : lead->peers) peer.has_replied = false;
    broadcast_heartbeat();
  } else if (is_quiescent()) {
    std::get<Following>(state_).activity = Activity::kWaking;
    send(leader(), HeartbeatReply{.last_index = log_.last_index()});
  }
}

}  // namespace es::raft
