// Identity conflicts of an only manager. No other manager can decide between the two boards, so
// they do it themselves. A worker that gets a message from the second board reports it to the first
// one. Both then exchange their uptimes over a connection with their shared identity. The board
// that started later is fenced.
//
// Only the board with the higher incarnation decides. If both compared their ages, at different
// moments, both could stay, or both could go. Until then, each worker follows the board that has
// its session.

#include <variant>

#include "core/identity/node_validation.h"
#include "core/node/local_node.h"

namespace es::node {

namespace {

// Minimum interval between messages about a conflict. Each one may cause a dial and a reply.
constexpr Duration kConflictMessageInterval = seconds(1);

// The age of a node with a session: it never yields to a clone.
constexpr Duration kInfiniteAge = kNever - Instant{};

}  // namespace

bool LocalNode::is_only_manager() const {
  if (!replica_) return false;
  const raft::Configuration& config = replica_->raft().config();
  return config.voters.size() == 1 && config.voters.front() == replica_->raft().id();
}

// Returns false for messages from another board with the identity of this worker's leader. It is
// not a restart of the leader: that breaks the connection, and the session with it. A leader that
// lost its power does not reply to the next session check.
bool LocalNode::check_leader_incarnation(Step& step, NodeId from, const Message& message) {
  if (replica_ || link_.session() == 0 || !follows(from) || message.incarnation == 0 ||
      session_incarnation_ == 0)
    return true;
  const bool is_another = message.incarnation != session_incarnation_;
  // Each message may cause another one. Without a rate limit, two replies to one message would
  // multiply forever.
  const bool is_time = !is_another || step.now >= next_conflict_message_;
  if (is_another) {
    if (const auto* hello = std::get_if<LeaderHello>(&message.body))
      leader_clone_address_ = hello->leader.address;
    if (is_time) {
      next_conflict_message_ = step.now + kConflictMessageInterval;
      link_.check_now(step.now);
    }
  }
  // Use all connections: a board that dials may have replaced the connection of the other one.
  if (leader_clone_address_ && is_time)
    step.send_on_all_connections(from, {}, IdentityConflict{*leader_clone_address_});
  if (!is_another) leader_clone_address_.reset();
  return !is_another;
}

// Returns the age that this node claims in a conflict; the older board wins. A member of a group
// never yields to a clone from the time when it was the only manager. Returns nothing for one
// without a session: it may have lost its group temporarily or permanently, so it takes no part.
std::optional<Duration> LocalNode::seniority(Instant now) const {
  if (is_only_manager()) return now - started_at_;
  if (link_.session() == 0) return std::nullopt;
  return kInfiniteAge;
}

void LocalNode::receive_identity_conflict(Step& step, const IdentityConflict& message) {
  if (message.address != options_.address && identity::check_address(message.address).ok())
    send_age_to_clone(step, message.address);
}

void LocalNode::send_age_to_clone(Step& step, const SocketAddress& address) {
  const auto age = seniority(step.now);
  if (!age || step.now < next_conflict_message_) return;
  next_conflict_message_ = step.now + kConflictMessageInterval;
  const uint64_t term = replica_ ? replica_->raft().term() : 0;
  step.send_on_all_connections(step.self, address, IdentityReply{0, incarnation_, *age, term});
}

// The sender has this node's key.
void LocalNode::receive_from_clone(Step& step, const Message& message) {
  // From this node itself
  if (message.incarnation == 0 || message.incarnation == incarnation_) return;
  if (const auto* reply = std::get_if<IdentityReply>(&message.body)) {
    send_age_to_clone(step, {});
    resolve_conflict(step, message.incarnation, *reply);
  } else if (const auto* verdict = std::get_if<FenceClone>(&message.body)) {
    const bool decides = message.incarnation > incarnation_ && is_only_manager();
    if (decides && verdict->incarnation == incarnation_) fence_self(step);
  }
}

void LocalNode::resolve_conflict(Step& step, uint64_t incarnation, const IdentityReply& reply) {
  const auto age = seniority(step.now);
  if (!age || (*age == kInfiniteAge && reply.age == kInfiniteAge)) return;
  const bool decides = incarnation_ > incarnation;
  if (reply.age > *age) {
    if (decides) fence_self(step);
    return;
  }
  if (decides) step.send_on_all_connections(step.self, {}, FenceClone{incarnation, 0});
  // Workers that followed the other board return only to a higher term.
  if (is_only_manager() && !replica_->is_halted()) replica_->raft().campaign_above_term(reply.term);
  log_clone_fenced(step, incarnation);
}

}  // namespace es::node
