#include "core/node/manager/quiescence.h"

#include <algorithm>

namespace es::node {

// Leader::is_active() needs a step within this time. While Raft is quiescent, gossip causes it.
static_assert(gossip::Timing{}.contact_interval * 3 / 2 < kPeerActivityTimeout);

NodeId followed_leader(const Replica* replica, const LeaderLink& link) {
  if (replica == nullptr || replica->is_halted() || replica->leads()) return {};
  return link.term() == replica->raft().term() ? link.session_leader() : NodeId{};
}

void update_quiescence(Replica& replica, const Leader* leader, const LeaderLink& link,
                       const gossip::Gossip& gossip, bool is_busy) {
  raft::Raft& raft = replica.raft();
  const bool is_idle = !is_busy && gossip.health_score() == 0;
  const auto is_healthy = [&](const wire::ManagerAddress& manager) {
    return manager.node == gossip.self().node ||
           (gossip.is_steady(manager.node) &&
            leader->liveness().of(manager.node) == NodeState::kReady);
  };
  if (replica.leads()) {
    return raft.allow_quiescence(is_idle && leader != nullptr &&
                                 std::ranges::all_of(link.managers(), is_healthy));
  }
  const NodeId followed = followed_leader(&replica, link);
  if (!followed.empty() && !gossip.is_steady(followed)) return raft.report_leader_unreachable();
  raft.allow_quiescence(is_idle && !followed.empty());
}

void refuse_quiescence(Step& step, NodeId from, const SocketAddress& address,
                       const raft::Message& message) {
  const auto* heartbeat = std::get_if<raft::Heartbeat>(&message.body);
  if (heartbeat == nullptr || !heartbeat->quiesce) return;
  step.send(from, address,
            raft::Message{message.to, message.from, message.term, raft::HeartbeatReply{}});
}

}  // namespace es::node
