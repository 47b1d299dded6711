// When Raft may quiesce (core/raft/quiescence.cpp). Gossip and sessions check all nodes anyway, so
// they replace the heartbeats while they find nothing wrong. Gossip notices a lost leader within a
// second. A session notices what gossip cannot: a blocked TCP port, or a node that no longer leads.

#include <algorithm>

#include "core/node/local_node.h"

namespace es::node {

// Leader::is_active() needs a step within this time. While Raft is quiescent, gossip causes it.
static_assert(gossip::Timing{}.contact_interval * 3 / 2 < kPeerActivityTimeout);

void LocalNode::update_quiescence() {
  raft::Raft& raft = replica_->raft();
  const bool is_idle = forwarder_.is_empty() && !disk_hangs_ && gossip_.health_score() == 0;
  if (replica_->leads()) return raft.allow_quiescence(is_idle && all_managers_healthy());
  const NodeId leader = followed_leader();
  if (!leader.empty() && !gossip_.is_steady(leader)) return raft.report_leader_unreachable();
  raft.allow_quiescence(is_idle && !leader.empty());
}

// A halted replica is silent, and the leader would take that for consent. This reply acknowledges
// nothing.
void LocalNode::refuse_quiescence(Step& step, NodeId from, const SocketAddress& address,
                                  const raft::Message& message) {
  const auto* heartbeat = std::get_if<raft::Heartbeat>(&message.body);
  if (heartbeat == nullptr || !heartbeat->quiesce) return;
  step.send(from, address,
            raft::Message{message.to, message.from, message.term, raft::HeartbeatReply{}});
}

// The node with which this follower has a session in its current term; empty: none.
NodeId LocalNode::followed_leader() const {
  if (!replica_ || replica_->is_halted() || replica_->leads() || link_.session() == 0) return {};
  return link_.term() == replica_->raft().term() ? link_.leader()->node : NodeId{};
}

bool LocalNode::all_managers_healthy() const {
  const auto hears = [&](const wire::ManagerAddress& manager) {
    return manager.node == membership_.node ||
           (gossip_.is_steady(manager.node) &&
            leader_->liveness().of(manager.node) == NodeState::kReady);
  };
  return leader_ && std::all_of(link_.managers().begin(), link_.managers().end(), hears);
}

}  // namespace es::node
