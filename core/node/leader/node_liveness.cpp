#include "core/node/leader/node_liveness.h"

#include <algorithm>

namespace es::node {

namespace {

// A leader that is called this much later than it asked for has stalled. Must stay above the normal
// lateness of timers.
constexpr Duration kStallTolerance = milliseconds(500);
// Time to read the messages that arrived during a stall.
constexpr Duration kStallGracePeriod = seconds(2);

bool is_alive(const LivenessInfo& info) { return info.gossip == GossipState::kAlive; }

// A report of gossip that the node is dead or has left counts until the node itself contradicts it.
bool gossip_reports_dead(const LivenessInfo& info) {
  const bool gone = info.gossip == GossipState::kDead || info.gossip == GossipState::kLeft;
  return gone && (!info.last_contact || *info.last_contact < info.gossip_since);
}

NodeState state_without_session(const LivenessInfo& info, Instant now) {
  if (gossip_reports_dead(info)) {
    const Instant down_at =
        std::max(info.gossip_since + kDownGracePeriod, info.known_since + kHelloGracePeriod);
    return now < down_at ? NodeState::kDisconnected : NodeState::kDown;
  }
  if (now < info.known_since + kUnknownGracePeriod) return NodeState::kUnknown;
  const bool wait = is_alive(info) && now < info.known_since + kSessionTimeout;
  return wait ? NodeState::kDisconnected : NodeState::kDown;
}

}  // namespace

NodeState compute_state(const LivenessInfo& info, Instant now) {
  if (info.has_left || info.is_shutting_down) return NodeState::kDown;
  if (!info.last_contact) return state_without_session(info, now);
  const Instant heard_at = *info.last_contact + info.extra_timeout;
  if (now >= heard_at + kSessionTimeout) return NodeState::kDown;
  const bool late = now >= heard_at + kSessionLateTimeout;
  if (!gossip_reports_dead(info)) return late ? NodeState::kDisconnected : NodeState::kReady;
  // "Left" may come from another node: a node that really leaves announces this on its session.
  // "Dead" counts only while the probe of the session is not answered.
  if (info.gossip == GossipState::kLeft) return late ? NodeState::kDown : NodeState::kReady;
  if (!late && now < info.gossip_since + kSessionProbeTimeout) return NodeState::kReady;
  return now >= info.gossip_since + kDownGracePeriod ? NodeState::kDown : NodeState::kDisconnected;
}

Instant next_transition(const LivenessInfo& info, Instant now) {
  Instant next = kNever;
  const auto consider = [&](Instant at) {
    if (at > now) next = earlier(next, at);
  };
  if (info.has_left) return next;
  if (gossip_reports_dead(info)) consider(info.gossip_since + kDownGracePeriod);
  if (info.last_contact) {
    if (gossip_reports_dead(info)) consider(info.gossip_since + kSessionProbeTimeout);
    consider(*info.last_contact + info.extra_timeout + kSessionLateTimeout);
    consider(*info.last_contact + info.extra_timeout + kSessionTimeout);
    if (!is_alive(info))
      consider(std::max(info.session_since, info.gossip_since) + kGossipConfirmationTimeout);
    return next;
  }
  consider(info.known_since + kHelloGracePeriod);
  consider(info.known_since + kUnknownGracePeriod);
  consider(info.known_since + kSessionTimeout);
  return next;
}

wire::NodeStatusReason compute_reason(const LivenessInfo& info, Instant now) {
  const NodeState state = compute_state(info, now);
  if (state == NodeState::kReady) {
    const Instant timeout_at =
        std::max(info.session_since, info.gossip_since) + kGossipConfirmationTimeout;
    return is_alive(info) || now < timeout_at ? wire::NodeStatusReason::kNone
                                              : wire::NodeStatusReason::kGossipSilent;
  }
  if (!is_alive(info) || state == NodeState::kUnknown || info.has_left || info.is_shutting_down)
    return wire::NodeStatusReason::kNone;
  return info.is_stalled ? wire::NodeStatusReason::kConnectionStalled
                         : wire::NodeStatusReason::kSessionSilent;
}

const char* state_cause(const LivenessInfo& info, NodeState state) {
  if (state == NodeState::kReady) {
    const bool by_gossip =
        is_alive(info) && info.last_contact && *info.last_contact < info.gossip_since;
    return by_gossip ? "gossip reports it alive" : "its session is active";
  }
  if (info.has_left) return "it left the cluster";
  if (info.is_shutting_down) return "it shuts down";
  if (gossip_reports_dead(info))
    return info.gossip == GossipState::kDead ? "gossip reports it dead" : "it left gossip";
  return info.last_contact ? "its session timed out" : "it has no session with this leader";
}

std::string reason_text(wire::NodeStatusReason reason, uint16_t gossip_port) {
  const std::string port = std::to_string(gossip_port);
  switch (reason) {
    case wire::NodeStatusReason::kNone:
      return {};
    case wire::NodeStatusReason::kGossipSilent:
      return "connected, but silent on UDP port " + port +
             ": if a firewall blocks this port, open it between all nodes; until then, a failure "
             "of this node is noticed only after " +
             std::to_string(kSessionTimeout.ms() / 1'000) + " s";
    case wire::NodeStatusReason::kSessionSilent:
      return "responds on UDP port " + port +
             ", but is not connected: check that it can reach the managers' TCP port";
    case wire::NodeStatusReason::kConnectionStalled:
      return "its connections make no progress, even with small segments: the link seems to drop "
             "large packets; check the MTU of the switches, bridges and tunnels on the way";
  }
  return {};
}

void NodeLiveness::admit(Instant now, NodeId node) {
  if (node == self_ || !admitted_.insert(node).second) return;
  nodes_[node].known_since = nodes_[node].admitted_at = now;
  dirty_ = true;
}

LivenessInfo NodeLiveness::info_of(NodeId node) const {
  if (const auto known = nodes_.find(node); known != nodes_.end()) return known->second;
  LivenessInfo info;
  info.is_shutting_down = node == self_ && is_self_shutting_down_;
  return info;
}

void NodeLiveness::forget(NodeId node) {
  admitted_.erase(node);
  nodes_.erase(node);
  unconfirmed_.erase(node);
  states_.forget(node);
  dirty_ = true;
}

void NodeLiveness::set_gossip_state(NodeId node, GossipState state, Instant since) {
  if (node == self_) return;
  // Any member can invent dead nodes without limit. The number of living ones is limited by
  // gossip's table.
  const bool gone = state == GossipState::kDead || state == GossipState::kLeft;
  if (gone && !admitted_.contains(node)) {
    nodes_.erase(node);
    return;
  }
  LivenessInfo& info = nodes_[node];
  if (info.gossip == state) return;
  info.gossip = state;
  info.gossip_since = since;
  dirty_ = true;
}

void NodeLiveness::set_extra_timeout(NodeId node, Duration extra) {
  if (const auto known = nodes_.find(node); known != nodes_.end())
    dirty_ = std::exchange(known->second.extra_timeout, extra) != extra || dirty_;
}

void NodeLiveness::record_contact(Instant now, NodeId node) {
  if (node == self_) return;
  LivenessInfo& info = nodes_[node];
  // A message from a ready node only delays its next transition. The refresh that is already
  // scheduled takes this into account.
  dirty_ = dirty_ || compute_state(info, now) != NodeState::kReady || info.has_left;
  if (!info.last_contact || now >= *info.last_contact + kSessionTimeout) info.session_since = now;
  info.last_contact = now;
  info.has_left = false;
  info.is_stalled = false;
}

void NodeLiveness::record_stall(NodeId node) {
  if (node == self_ || !admitted_.contains(node)) return;
  dirty_ = !std::exchange(nodes_[node].is_stalled, true) || dirty_;
}

void NodeLiveness::record_leave(NodeId node) {
  if (node == self_) return;
  dirty_ = !std::exchange(nodes_[node].has_left, true) || dirty_;
}

void NodeLiveness::set_shutting_down(NodeId node, bool is_shutting_down) {
  bool& known = node == self_ ? is_self_shutting_down_ : nodes_[node].is_shutting_down;
  dirty_ = std::exchange(known, is_shutting_down) != is_shutting_down || dirty_;
}

// Returns the state of a node that is silent for long enough to be down.
NodeState NodeLiveness::postpone_down(Instant now, NodeId node, const LivenessInfo& info) {
  const auto waits_until = [&](Instant deadline) {
    if (now < deadline) next_deadline_ = earlier(next_deadline_, deadline);
    return now < deadline;
  };
  if (info.has_left || info.is_shutting_down) return NodeState::kDown;
  const Instant last_heard = info.last_contact.value_or(info.known_since);
  if (heartbeat_ > kDefaultHeartbeatInterval && waits_until(last_heard + heartbeat_ * 3))
    return NodeState::kDisconnected;
  if (states_.of(node) == NodeState::kDown) return NodeState::kDown;
  if (node == on_trial_ && waits_until(last_heard + kTrialGracePeriod))
    return NodeState::kDisconnected;

  // The silence of the others says nothing about them. When the link returns, their ports of the
  // switch may follow later.
  if (!link_.is_up) return NodeState::kDisconnected;
  if (link_.changed_at) {
    const bool was_heard = (info.last_contact && *info.last_contact >= *link_.changed_at) ||
                           (info.gossip == GossipState::kDead && !info.last_contact &&
                            info.gossip_since > *link_.changed_at + kSessionTimeout);
    if (!was_heard && waits_until(*link_.changed_at + startup_grace_))
      return NodeState::kDisconnected;
  }
  const bool may_be_booting = startup_ && info.admitted_at <= startup_->term_start &&
                              !info.last_contact && !gossip_reports_dead(info);
  if (!may_be_booting || !waits_until(startup_->began_at + startup_grace_)) return NodeState::kDown;
  // A board that has just booted may gossip before it registers.
  return is_alive(info) ? NodeState::kDisconnected : NodeState::kUnknown;
}

// Moves everything that was due while this leader stalled to a little after the stall.
void NodeLiveness::compensate_stall(Instant now, Duration late) {
  for (auto& [node, info] : nodes_) {
    if (gossip_reports_dead(info) && info.gossip_since + kDownGracePeriod + late >= now)
      info.gossip_since = now;  // the answer to the probe may be waiting
    if (info.last_contact)
      info.last_contact = std::min(now, *info.last_contact + late + kStallGracePeriod);
    info.known_since = std::min(now, info.known_since + late + kStallGracePeriod);
  }
}

bool NodeLiveness::refresh(Instant now) {
  if (!dirty_ && now < next_refresh_) return false;
  if (next_deadline_ != kNever && now > next_deadline_ + kStallTolerance)
    compensate_stall(now, now - next_deadline_);
  dirty_ = false;
  next_deadline_ = kNever;
  bool changed = false;
  const auto take = [&](NodeId node, NodeState state, wire::NodeStatusReason reason) {
    changed = changed || states_.of(node) != state;
    states_.set(node, state);
    node_statuses_.push_back({node, state, reason});
  };
  const std::vector<wire::NodeStatus> before = std::exchange(node_statuses_, {});
  std::vector<NodeId> absent;
  take(self_, is_self_shutting_down_ ? NodeState::kDown : NodeState::kReady,
       wire::NodeStatusReason::kNone);
  for (const NodeId node : admitted_) {
    const LivenessInfo& info = nodes_[node];
    const wire::NodeStatusReason reason = compute_reason(info, now);
    NodeState state = compute_state(info, now);
    if (state == NodeState::kDown && info.gossip == GossipState::kNotSeen && !info.last_contact)
      absent.push_back(node);
    if (state == NodeState::kDown) state = postpone_down(now, node, info);
    take(node, state, reason);
    next_deadline_ = earlier(next_deadline_, next_transition(info, now));
    if (reason != wire::NodeStatusReason::kGossipSilent)
      unconfirmed_.erase(node);
    else if (unconfirmed_.insert(node).second)
      to_report_.push_back(node);
  }
  // Usually, a session check has moved the deadline by then.
  next_refresh_ =
      now + kTimerSlack < next_deadline_ ? next_deadline_ - kTimerSlack : next_deadline_;
  absent_changed_ = std::exchange(absent_, absent) != absent || absent_changed_;
  statuses_changed_ = statuses_changed_ || node_statuses_ != before;
  return changed;
}

std::vector<NodeId> NodeLiveness::take_unconfirmed() { return std::exchange(to_report_, {}); }

}  // namespace es::node
