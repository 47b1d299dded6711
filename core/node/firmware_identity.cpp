// One board for each identity: what a node does when two boards claim the same one (doorkeeper.h
// has the rules).
//
// The leader decides about all nodes except itself. A copy of the leader's own card cannot even
// talk to it, so the followers decide about boards with the leader's identity. A board that is kept
// out runs no tasks, casts no votes, sends no more messages or gossip, and waits for its operator.

#include <utility>

#include "core/node/local_node.h"

namespace es::node {

namespace {

constexpr const char* kStaysOut =
    "another board uses this node's identity (a copied SD card?): this one stays out of the "
    "cluster; run "
    "`edgeswarm leave --force` on it, then join again";

// A copied identity can be a few starts ahead, but never this many.
constexpr uint64_t kMaxStartsMissed = 1'000'000;

}  // namespace

bool LocalNode::judges(NodeId node) const {
  if (!replica_ || replica_->is_halted() || node == membership_.node) return false;
  if (leader_) return true;
  const auto leader = replica_->leader();
  return leader && leader->node == node;
}

// Decisions from an older term belong to another leader. A board that was kept out then stays out
// by itself.
void LocalNode::enter_door_term() {
  if (std::exchange(door_term_, replica_->raft().term()) != replica_->raft().term()) door_ = {};
}

bool LocalNode::let_in(Step& step, NodeId from, const wire::Register& registration) {
  if (!judges(from)) return true;
  const auto row = replica_->tables().node(from);
  if (!row) return true;
  enter_door_term();
  door_.knows(from, {row->incarnation, row->earlier_incarnation}, !leader_);
  // A follower receives the leader's appends, which are a sign of life.
  if (!leader_) door_.heard(step.now, from);
  const uint64_t starts = door_.starts(from);
  switch (door_.registers(step.now, from, registration, step.prng)) {
    case Doorkeeper::Verdict::kWait:
      return false;
    case Doorkeeper::Verdict::kKeepOut:
      step.send_everywhere(from, registration.address,
                           Duplicate{registration.incarnation, registration.starts});
      return false;
    case Doorkeeper::Verdict::kLetIn:
      break;
  }
  // If the power fails before a count is durable, the next start has the same count. So an equal
  // count means nothing.
  if (leader_ && registration.starts != 0 && registration.starts < starts) {
    step.log("node " + row->description.hostname + " (" + from.to_string() +
             ") started from an older copy of its data directory: it may have lost data that it "
             "had acknowledged");
  }
  return true;
}

// Messages from a board that is kept out are ignored. A leader of raft also ignores a board that is
// not let in yet while another one speaks for the node. Above all, it must not count an
// acknowledgement of an entry that the other board may not have.
bool LocalNode::is_another_board(NodeId from, const Message& message) {
  if (!replica_ || std::holds_alternative<wire::Register>(message.body) ||
      std::holds_alternative<IdentityAnswer>(message.body)) {
    return false;
  }
  if (message.incarnation == 0) {
    const auto row = replica_->tables().node(from);
    return row && row->incarnation != 0;
  }
  enter_door_term();
  if (door_.is_kept_out(from, message.incarnation)) return true;
  if (!replica_->leads() || !std::holds_alternative<raft::Message>(message.body)) return false;
  if (const auto row = replica_->tables().node(from))
    door_.knows(from, {row->incarnation, row->earlier_incarnation});
  return !door_.may_speak(from, message.incarnation);
}

// After a restart, a node can only lead in a later term. So another start that leads in the same
// term is another board: two boards with one identity elected each other. The term ends, and with
// it the leadership of both. The next leader decides.
//
// A board that keeps leading in an older term has its own majority of copies. It never hears of the
// newer term, because the answers go to the other board.
bool LocalNode::is_another_leader(Step& step, NodeId from, const raft::Message& message,
                                 uint64_t incarnation) {
  if (incarnation == 0 || !raft::is_from_leader(message.body)) return false;
  if (message.term < replica_->raft().term()) {
    const bool leads_twice =
        leaders_start_.node == from && leaders_start_.incarnation != incarnation;
    const bool is_judged = door_.is_kept_out(from, leaders_start_.incarnation);
    return leads_twice && !is_judged && !let_in(step, from, {{}, {}, incarnation, 0});
  }
  if (message.term != leaders_start_.term || leaders_start_.node != from) {
    leaders_start_ = {message.term, from, incarnation};
    return false;
  }
  if (leaders_start_.incarnation == incarnation) return false;
  replica_->raft().hear_of_rival(message.from);
  return true;
}

// The board has not received the verdict, or had no connection when it was sent.
void LocalNode::repeat_verdict(Step& step, NodeId from, uint64_t incarnation) {
  if (!door_.is_kept_out(from, incarnation) || step.now < next_verdict_) return;
  next_verdict_ = step.now + kQuestionPause;
  step.send_everywhere(from, {}, Duplicate{incarnation, 0});
}

void LocalNode::keep_door(Step& step) {
  if (!replica_ || replica_->is_halted()) return;
  enter_door_term();
  for (const Doorkeeper::LetIn& in : door_.take_let_in(step.now)) {
    if (leader_) leader_->register_node(step, in.node, in.registration);
  }
  for (const Doorkeeper::Question& question : door_.take_questions(step.now)) {
    const auto row = replica_->tables().node(question.node);
    step.send_everywhere(question.node, row ? row->address : SocketAddress{},
                         IdentityQuestion{question.number});
  }
}

void LocalNode::receive_identity_question(Step& step, NodeId from, const IdentityQuestion& message) {
  step.send_everywhere(from, {}, IdentityAnswer{message.question, incarnation_, {}, 0});
}

void LocalNode::receive_identity_answer(Step& step, NodeId from, const IdentityAnswer& message) {
  if (!judges(from)) return;
  const auto out = door_.answered(step.now, from, message.question, message.incarnation);
  if (!out) return;
  tell_kept_out(step, *out);
  if (out->let_in && leader_) leader_->register_node(step, from, *out->let_in);
}

// Tells both boards, if both are connected. The copy is also told when it registers again.
void LocalNode::tell_kept_out(Step& step, const Doorkeeper::KeptOut& out) {
  const auto row = replica_->tables().node(out.node);
  const std::string name =
      row ? row->description.hostname + " (" + out.node.to_string() + ")" : out.node.to_string();
  const std::string where =
      out.registration.address.empty() ? "" : " at " + out.registration.address.to_string();
  step.log("node " + name + ": another board" + where +
           " uses its identity (a copied SD card?) and is kept out of the cluster; run `edgeswarm "
           "leave --force` on "
           "that board, then join it again");
  step.send_everywhere(out.node, row ? row->address : SocketAddress{},
                       Duplicate{out.registration.incarnation, out.registration.starts});
}

void LocalNode::receive_duplicate(Step& step, NodeId, const Duplicate& message) {
  if (message.incarnation == incarnation_) return stay_out(step);
  // The copy may have sent gossip with a later start count, which makes this node's gossip look
  // old.
  if (message.starts >= starts_.count && message.starts - starts_.count < kMaxStartsMissed) {
    starts_.count = message.starts + 1;
    save_starts();
    gossip_.raise_start(step.now, starts_.count);
  }
  copy_is_kept_out(step, message.incarnation);
}

void LocalNode::copy_is_kept_out(Step& step, uint64_t incarnation) {
  if (std::exchange(duplicate_told_, incarnation) == incarnation) return;
  step.log(
      "another board uses a copy of this node's identity (a copied SD card?) and is kept out of "
      "the cluster");
}

// The membership stays as it is until the operator acts, because it is as valid as the other
// board's.
void LocalNode::stay_out(Step& step) {
  if (kept_out_) return;
  kept_out_ = kStaysOut;
  step.log(*kept_out_);
  agent_.stop_all(step.wall);
  leader_.reset();
  if (replica_) replica_->halt();
  release_early_requests(step);
  desk_.refuse_all(step, {Errc::kUnavailable, *kept_out_});
  certificate_retry_ = kNever;
  step.to_self.clear();
  for (const wire::ManagerAddress& manager : membership_.managers)
    link_.lost(step.now, manager.node);
  step.out.add(CloseTransport{});
}

}  // namespace es::node
