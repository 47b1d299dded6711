#pragma once
// CloneArbiter: what a manager does when two boards claim to be the same other node
// (clone_detector.h has the rules).
//
// The leader decides about all nodes except itself. A clone of the leader cannot even connect to
// it, so the followers decide about boards with the leader's identity.

#include "core/node/fencing/clone_detector.h"
#include "core/node/manager/manager.h"

namespace es::node {

class CloneArbiter {
 public:
  // `manager` must outlive the arbiter. On a worker, the arbiter admits everything.
  explicit CloneArbiter(Manager& manager) : manager_(manager) {}

  // Returns false if the board is fenced, or must wait until a conflict is decided.
  bool admit(Step& step, NodeId from, const wire::Register& registration);
  // Returns true if the message must be ignored, because its sender is not the admitted board.
  bool reject_if_from_clone(Step& step, NodeId from, const Message& message);
  // Returns true if the message must be ignored, because a second board leads with this identity.
  bool detect_cloned_leader(Step& step, NodeId from, const raft::Message& message,
                            uint64_t incarnation);
  // Returns true if this board was the first to send messages as leader of `term`, the newest one.
  bool is_leading_board(NodeId node, uint64_t incarnation, uint64_t term) const {
    return leading_.node == node && leading_.incarnation == incarnation && leading_.term == term;
  }
  void receive(Step& step, NodeId from, const IdentityReply& reply);
  // For contacts with nodes, lost connections and removals.
  CloneDetector& detector() { return detector_; }

  // Sends the challenges that are due, and registers the boards that have waited long enough.
  void advance(Step& step);
  Instant next_deadline() const {
    return manager_.is_running() ? detector_.next_deadline() : kNever;
  }

 private:
  struct LeadingBoard {
    uint64_t term = 0;
    NodeId node;
    uint64_t incarnation = 0;
  };

  bool arbitrates(const Step& step, NodeId node) const;
  void sync_term();
  bool is_from_clone(NodeId from, const Message& message);

  Manager& manager_;
  CloneDetector detector_;
  uint64_t term_ = 0;  // Raft term in which detector_ decides
  LeadingBoard leading_;
  Instant next_resend_{0};
};

}  // namespace es::node
