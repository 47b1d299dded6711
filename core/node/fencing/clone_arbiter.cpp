#include "core/node/fencing/clone_arbiter.h"

#include <utility>

namespace es::node {

// Returns true if this manager resolves identity conflicts of `node`.
bool CloneArbiter::arbitrates(const Step& step, NodeId node) const {
  if (!manager_.is_running() || node == step.self) return false;
  if (manager_.leader()) return true;
  const auto leader = manager_.replica()->leader();
  return leader && leader->node == node;
}

// Decisions from an older term belong to another leader. A board that was fenced then remains
// fenced by itself.
void CloneArbiter::sync_term() {
  const raft::Term term = manager_.replica()->raft().term();
  if (std::exchange(term_, term) != term) detector_ = {};
}

bool CloneArbiter::admit(Step& step, NodeId from, const wire::Register& registration) {
  if (!arbitrates(step, from)) return true;
  const auto row = manager_.tables()->node(from);
  if (!row) return true;
  sync_term();
  const bool is_follower = manager_.leader() == nullptr;
  detector_.set_known(from, {row->incarnation, row->earlier_incarnation}, is_follower);
  // A follower receives the leader's appends, which are a sign of life.
  if (is_follower) detector_.record_contact(step.now, from);
  const uint64_t starts = detector_.start_count(from);
  const auto verdict = detector_.on_register(step.now, from, registration, step.prng);
  if (verdict == CloneDetector::Verdict::kFence) {
    step.send_on_all_connections(from, registration.address,
                                 FenceClone{registration.incarnation, registration.starts});
  }
  if (verdict != CloneDetector::Verdict::kAdmit) return false;
  // If the power fails before a count is durable, the next start has the same count. So an equal
  // count means nothing.
  if (!is_follower && registration.starts != 0 && registration.starts < starts) {
    step.log("fencing").warn(
        "a node started from an older copy of its data directory: it may have lost data that it "
        "had acknowledged",
        {{"node", from}, {"hostname", row->description.hostname}});
  }
  return true;
}

// Messages from a fenced board are ignored. A leader of Raft also ignores a board that is not
// admitted yet while another one sends for the node. Above all, it must not count an
// acknowledgement of an entry that the other board may not have.
bool CloneArbiter::is_from_clone(NodeId from, const Message& message) {
  const Replica* replica = manager_.replica();
  if (replica == nullptr || std::holds_alternative<wire::Register>(message.body) ||
      std::holds_alternative<IdentityReply>(message.body)) {
    return false;
  }
  const auto row = replica->tables().node(from);
  if (message.incarnation == 0) return row && row->incarnation != 0;
  sync_term();
  if (detector_.is_fenced(from, message.incarnation)) return true;
  if (!replica->leads() || !std::holds_alternative<raft::Message>(message.body)) return false;
  if (row) detector_.set_known(from, {row->incarnation, row->earlier_incarnation});
  return !detector_.authorize_raft(from, message.incarnation);
}

bool CloneArbiter::reject_if_from_clone(Step& step, NodeId from, const Message& message) {
  if (!is_from_clone(from, message)) return false;
  // The board has not received the verdict, or had no connection when it was sent.
  if (detector_.is_fenced(from, message.incarnation) && step.now >= next_resend_) {
    next_resend_ = step.now + kChallengeInterval;
    step.send_on_all_connections(from, {}, FenceClone{message.incarnation, 0});
  }
  return true;
}

// After a restart, a node can only lead in a later term. So another incarnation that leads in the
// same term is another board: two boards with one identity elected each other. The term ends, and
// with it the leadership of both. The next leader decides.
//
// A board that keeps leading in an older term has its own majority of clones. It never learns of
// the newer term, because the replies go to the other board.
bool CloneArbiter::detect_cloned_leader(Step& step, NodeId from, const raft::Message& message,
                                        uint64_t incarnation) {
  if (!manager_.is_running() || incarnation == 0 || !raft::is_from_leader(message.body))
    return false;
  raft::Raft& raft = manager_.replica()->raft();
  if (message.term < raft.term()) {
    const bool leads_twice = leading_.node == from && leading_.incarnation != incarnation;
    const bool is_resolved = detector_.is_fenced(from, leading_.incarnation);
    return leads_twice && !is_resolved && !admit(step, from, {{}, {}, incarnation, 0});
  }
  if (message.term != leading_.term || leading_.node != from)
    leading_ = {message.term, from, incarnation};
  if (leading_.incarnation == incarnation) return false;
  raft.report_leader_conflict(message.from);
  return true;
}

void CloneArbiter::advance(Step& step) {
  if (!manager_.is_running()) return;
  sync_term();
  for (const CloneDetector::Admitted& admitted : detector_.take_admitted(step.now)) {
    if (Leader* leader = manager_.leader())
      leader->register_node(step, admitted.node, admitted.registration);
  }
  for (const CloneDetector::Challenge& challenge : detector_.take_challenges(step.now)) {
    const auto row = manager_.tables()->node(challenge.node);
    step.send_on_all_connections(challenge.node, row ? row->address : SocketAddress{},
                                 IdentityChallenge{challenge.nonce});
  }
}

void CloneArbiter::receive(Step& step, NodeId from, const IdentityReply& reply) {
  if (!arbitrates(step, from)) return;
  const auto clone = detector_.on_reply(step.now, from, reply.nonce, reply.incarnation);
  if (!clone) return;
  const auto row = manager_.tables()->node(from);
  const wire::Register& fenced = clone->registration;
  step.log("fencing").warn(
      "another board uses a node's identity (a copied SD card?) and is fenced from the cluster; "
      "run `edgeswarm status` on that board",
      {{"node", from},
       {"hostname", row ? row->description.hostname : ""},
       {"address", fenced.address.empty() ? "unknown" : fenced.address.to_string()}});
  // Tells both boards, if both are connected. The clone is also told when it registers again.
  step.send_on_all_connections(from, row ? row->address : SocketAddress{},
                               FenceClone{fenced.incarnation, fenced.starts});
  if (clone->readmitted && manager_.leader())
    manager_.leader()->register_node(step, from, *clone->readmitted);
}

}  // namespace es::node
