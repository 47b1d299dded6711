// Fencing of clones: what a node does when two boards claim the same one (clone_detector.h has the
// rules).
//
// The leader decides about all nodes except itself. A clone of the leader cannot even connect to
// it, so the followers decide about boards with the leader's identity. A fenced board runs no
// tasks, casts no votes, sends no more messages or gossip, and waits for its operator.

#include <utility>

#include "core/node/local_node.h"

namespace es::node {

namespace {

constexpr const char* kFencedMessage =
    "another board uses this node's identity (a copied SD card?): this one is fenced from the "
    "cluster; run `edgeswarm leave --force` on it, then join again";

// A clone can be a few starts ahead, but never this many.
constexpr uint64_t kMaxStartsMissed = 1'000'000;

}  // namespace

// Returns true if this manager resolves identity conflicts of `node`.
bool LocalNode::arbitrates(NodeId node) const {
  if (!replica_ || replica_->is_halted() || node == membership_.node) return false;
  if (leader_) return true;
  const auto leader = replica_->leader();
  return leader && leader->node == node;
}

// Decisions from an older term belong to another leader. A board that was fenced then remains
// fenced by itself.
void LocalNode::sync_clone_detector_term() {
  if (std::exchange(clone_detector_term_, replica_->raft().term()) != replica_->raft().term())
    clone_detector_ = {};
}

bool LocalNode::admit_registration(Step& step, NodeId from, const wire::Register& registration) {
  if (!arbitrates(from)) return true;
  const auto row = replica_->tables().node(from);
  if (!row) return true;
  sync_clone_detector_term();
  clone_detector_.set_known(from, {row->incarnation, row->earlier_incarnation}, !leader_);
  // A follower receives the leader's appends, which are a sign of life.
  if (!leader_) clone_detector_.record_contact(step.now, from);
  const uint64_t starts = clone_detector_.start_count(from);
  switch (clone_detector_.on_register(step.now, from, registration, step.prng)) {
    case CloneDetector::Verdict::kWait:
      return false;
    case CloneDetector::Verdict::kFence:
      step.send_on_all_connections(from, registration.address,
                                   FenceClone{registration.incarnation, registration.starts});
      return false;
    case CloneDetector::Verdict::kAdmit:
      break;
  }
  // If the power fails before a count is durable, the next start has the same count. So an equal
  // count means nothing.
  if (leader_ && registration.starts != 0 && registration.starts < starts) {
    step.legacy_log(
        "node " + row->description.hostname + " (" + from.to_string() +
        ") started from an older copy of its data directory: it may have lost data that it "
        "had acknowledged");
  }
  return true;
}

// Messages from a fenced board are ignored. A leader of Raft also ignores a board that is not
// admitted yet while another one sends for the node. Above all, it must not count an
// acknowledgement of an entry that the other board may not have.
bool LocalNode::is_from_clone(NodeId from, const Message& message) {
  if (!replica_ || std::holds_alternative<wire::Register>(message.body) ||
      std::holds_alternative<IdentityReply>(message.body)) {
    return false;
  }
  if (message.incarnation == 0) {
    const auto row = replica_->tables().node(from);
    return row && row->incarnation != 0;
  }
  sync_clone_detector_term();
  if (clone_detector_.is_fenced(from, message.incarnation)) return true;
  if (!replica_->leads() || !std::holds_alternative<raft::Message>(message.body)) return false;
  if (const auto row = replica_->tables().node(from))
    clone_detector_.set_known(from, {row->incarnation, row->earlier_incarnation});
  return !clone_detector_.authorize_raft(from, message.incarnation);
}

// After a restart, a node can only lead in a later term. So another incarnation that leads in the
// same term is another board: two boards with one identity elected each other. The term ends, and
// with it the leadership of both. The next leader decides.
//
// A board that keeps leading in an older term has its own majority of clones. It never learns of
// the newer term, because the replies go to the other board.
bool LocalNode::detect_cloned_leader(Step& step, NodeId from, const raft::Message& message,
                                     uint64_t incarnation) {
  if (incarnation == 0 || !raft::is_from_leader(message.body)) return false;
  if (message.term < replica_->raft().term()) {
    const bool leads_twice =
        leader_incarnation_.node == from && leader_incarnation_.incarnation != incarnation;
    const bool is_resolved = clone_detector_.is_fenced(from, leader_incarnation_.incarnation);
    return leads_twice && !is_resolved && !admit_registration(step, from, {{}, {}, incarnation, 0});
  }
  if (message.term != leader_incarnation_.term || leader_incarnation_.node != from) {
    leader_incarnation_ = {message.term, from, incarnation};
    return false;
  }
  if (leader_incarnation_.incarnation == incarnation) return false;
  replica_->raft().report_leader_conflict(message.from);
  return true;
}

// The board has not received the verdict, or had no connection when it was sent.
void LocalNode::resend_fence(Step& step, NodeId from, uint64_t incarnation) {
  if (!clone_detector_.is_fenced(from, incarnation) || step.now < next_fence_resend_) return;
  next_fence_resend_ = step.now + kChallengeInterval;
  step.send_on_all_connections(from, {}, FenceClone{incarnation, 0});
}

void LocalNode::tick_clone_detector(Step& step) {
  if (!replica_ || replica_->is_halted()) return;
  sync_clone_detector_term();
  for (const CloneDetector::Admitted& admitted : clone_detector_.take_admitted(step.now)) {
    if (leader_) leader_->register_node(step, admitted.node, admitted.registration);
  }
  for (const CloneDetector::Challenge& challenge : clone_detector_.take_challenges(step.now)) {
    const auto row = replica_->tables().node(challenge.node);
    step.send_on_all_connections(challenge.node, row ? row->address : SocketAddress{},
                                 IdentityChallenge{challenge.nonce});
  }
}

void LocalNode::receive_identity_challenge(Step& step, NodeId from,
                                           const IdentityChallenge& message) {
  step.send_on_all_connections(from, {}, IdentityReply{message.nonce, incarnation_, {}, 0});
}

void LocalNode::receive_identity_reply(Step& step, NodeId from, const IdentityReply& message) {
  if (!arbitrates(from)) return;
  const auto clone = clone_detector_.on_reply(step.now, from, message.nonce, message.incarnation);
  if (!clone) return;
  announce_fencing(step, *clone);
  if (clone->readmitted && leader_) leader_->register_node(step, from, *clone->readmitted);
}

// Tells both boards, if both are connected. The clone is also told when it registers again.
void LocalNode::announce_fencing(Step& step, const CloneDetector::Fenced& clone) {
  const auto row = replica_->tables().node(clone.node);
  const std::string name = row ? row->description.hostname + " (" + clone.node.to_string() + ")"
                               : clone.node.to_string();
  const std::string where =
      clone.registration.address.empty() ? "" : " at " + clone.registration.address.to_string();
  step.legacy_log("node " + name + ": another board" + where +
                  " uses its identity (a copied SD card?) and is fenced from the cluster; run "
                  "`edgeswarm leave --force` on that board, then join it again");
  step.send_on_all_connections(
      clone.node, row ? row->address : SocketAddress{},
      FenceClone{clone.registration.incarnation, clone.registration.starts});
}

void LocalNode::receive_fence_clone(Step& step, NodeId, const FenceClone& message) {
  if (message.incarnation == incarnation_) return fence_self(step);
  // The clone may have sent gossip with a later start count, which makes this node's gossip look
  // old.
  if (message.starts >= starts_.count && message.starts - starts_.count < kMaxStartsMissed) {
    starts_.count = message.starts + 1;
    save_starts();
    gossip_.raise_start(step.now, starts_.count);
  }
  log_clone_fenced(step, message.incarnation);
}

void LocalNode::log_clone_fenced(Step& step, uint64_t incarnation) {
  if (std::exchange(logged_clone_, incarnation) == incarnation) return;
  step.legacy_log(
      "another board uses a copy of this node's identity (a copied SD card?) and is fenced from "
      "the cluster");
}

// The membership stays as it is until the operator acts, because it is as valid as the other
// board's.
void LocalNode::fence_self(Step& step) {
  if (fence_reason_) return;
  fence_reason_ = kFencedMessage;
  step.legacy_log(*fence_reason_);
  agent_.stop_all(step.wall);
  leader_.reset();
  if (replica_) replica_->halt();
  release_early_requests(step);
  forwarder_.refuse_all(step, {Errc::kUnavailable, *fence_reason_});
  certificate_retry_ = kNever;
  step.to_self.clear();
  for (const wire::ManagerAddress& manager : membership_.managers)
    link_.lost(step.now, manager.node);
  step.out.add(CloseTransport{});
}

}  // namespace es::node
