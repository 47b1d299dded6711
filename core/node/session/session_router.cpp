#include "core/node/session/session_router.h"

#include <utility>

namespace es::node {

NodeId SessionRouter::relay_to(NodeId node) const {
  const auto found = relays_.find(node);
  return found == relays_.end() ? NodeId{} : found->second;
}

std::vector<NodeId> SessionRouter::nodes_behind(NodeId relay) const {
  std::vector<NodeId> nodes;
  for (const auto& [node, its_relay] : relays_) {
    if (its_relay == relay) nodes.push_back(node);
  }
  return nodes;
}

void SessionRouter::leader_named(Step& step, NodeId follower, NodeId leader) {
  if (manager_.replica() || session_.is_open()) return;
  if (leader.empty() || leader == follower || leader == step.self) return detour_.reset();
  if (detour_ && detour_->leader == leader) {
    detour_->follower = follower;
    return;
  }
  // If the last session with this leader was relayed, the direct way has had its time.
  const Duration delay = relay_to(leader).empty() ? kRelayDelay : Duration{};
  detour_ = Detour{leader, follower, step.now + delay, kNever};
  relays_.clear();
  relays_[leader] = {};
}

void SessionRouter::session_opened(Step& step, NodeId leader, NodeId relay) {
  if (manager_.replica()) return;
  const NodeId before = relay_to(leader);
  relays_.clear();
  detour_.reset();
  if (relay.empty()) {
    if (!before.empty()) step.log("session").info("session is direct again", {{"node", leader}});
    return;
  }
  relays_[leader] = relay;
  detour_ = Detour{leader, relay, step.now + kMinRegisterBackoff, step.now + kDirectRetryInterval};
  if (relay == before) return;
  step.log("session").info(
      "session is relayed by another manager",
      {{"node", leader}, {"relay", relay}, {"reason", "the leader does not reply directly"}});
}

void SessionRouter::registered(NodeId node, NodeId relay, bool is_admitted) {
  if (!manager_.tables()->node(node) || (relay.empty() && !relays_.contains(node))) return;
  NodeId& current = relays_[node];
  if (is_admitted) current = relay;
}

void SessionRouter::peer_lost(Step& step, NodeId node) {
  if (!detour_ || detour_->follower != node) return;
  if (session_.is_open())
    session_.peer_lost(step, detour_->leader, "the connection to the relay broke");
  detour_.reset();
}

void SessionRouter::advance(Step& step) {
  if (manager_.replica()) {
    detour_.reset();
    if (!manager_.leader()) relays_.clear();
  }
  if (step.now < next_deadline()) return;
  if (session_.is_open()) {
    detour_->next_direct = step.now + kDirectRetryInterval;
    return session_.send_register(step, *session_.link().leader());
  }
  detour_->next_relayed = step.now + detour_->backoff.next();
  session_.send_register(step, {detour_->leader, 0, {}});
  std::get<SendMessage>(step.out.list.back()).relay = detour_->follower;
}

void SessionRouter::route(Step& step) const {
  if (relays_.empty()) return;
  std::vector<SendMessage> copies;
  for (Effect& effect : step.out.list) {
    auto* send = std::get_if<SendMessage>(&effect);
    if (send == nullptr || !relays_.contains(send->to)) continue;
    const Body& body = send->message.body;
    if (send->on_all_connections) {
      // Two boards with one identity may be behind different followers, and both must get it.
      for (const wire::ManagerAddress& manager : session_.link().managers()) {
        if (manager.node == step.self || manager.node == send->to) continue;
        copies.push_back(*send);
        copies.back().relay = manager.node;
      }
    } else if (!std::holds_alternative<wire::Register>(body) &&
               !std::holds_alternative<LeaderHello>(body) &&
               !std::holds_alternative<wire::SurvivorReport>(body) &&
               !std::holds_alternative<raft::Message>(body)) {
      send->relay = relay_to(send->to);
    }
  }
  for (SendMessage& copy : copies) step.out.add(std::move(copy));
}

Instant SessionRouter::next_deadline() const {
  if (!detour_) return kNever;
  return session_.is_open() ? detour_->next_direct : detour_->next_relayed;
}

}  // namespace es::node
