#include "core/node/fencing/conflict_resolver.h"

#include <utility>
#include <variant>

#include "core/identity/node_validation.h"

namespace es::node {

namespace {

// Minimum interval between messages about a conflict. Each one may cause a dial and a reply.
constexpr Duration kConflictMessageInterval = seconds(1);

// The age of a node with a session: it never yields to a clone.
constexpr Duration kInfiniteAge = kNever - Instant{};

}  // namespace

bool ConflictResolver::is_only_manager() const {
  const Replica* replica = manager_.replica();
  return replica && replica->raft().config().voters == std::vector{replica->raft().id()};
}

void ConflictResolver::session_opened(uint64_t incarnation) {
  leader_incarnation_ = incarnation;
  leader_clone_address_.reset();
}

// Another incarnation is not a restart of the leader: that breaks the connection, and the session
// with it. A leader that lost its power does not reply to the next session check.
bool ConflictResolver::check_leader_incarnation(Step& step, NodeId from, const Message& message) {
  if (manager_.replica() || !session_.is_open() || !session_.link().follows(from) ||
      message.incarnation == 0 || leader_incarnation_ == 0)
    return true;
  const bool is_another = message.incarnation != leader_incarnation_;
  // Each message may cause another one. Without a rate limit, two replies to one message would
  // multiply forever.
  const bool is_time = !is_another || step.now >= next_message_;
  if (is_another) {
    if (const auto* hello = std::get_if<LeaderHello>(&message.body))
      leader_clone_address_ = hello->leader.address;
    if (is_time) {
      next_message_ = step.now + kConflictMessageInterval;
      session_.check_now(step.now);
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
std::optional<Duration> ConflictResolver::seniority(Instant now) const {
  if (is_only_manager()) return now - started_at_;
  if (!session_.is_open()) return std::nullopt;
  return kInfiniteAge;
}

void ConflictResolver::receive(Step& step, const IdentityConflict& report) {
  if (report.address != membership_.record().address &&
      identity::check_address(report.address).ok())
    send_age_to_clone(step, report.address);
}

void ConflictResolver::send_age_to_clone(Step& step, const SocketAddress& address) {
  const auto age = seniority(step.now);
  if (!age || step.now < next_message_) return;
  next_message_ = step.now + kConflictMessageInterval;
  const uint64_t term = manager_.replica() ? manager_.replica()->raft().term() : 0;
  step.send_on_all_connections(step.self, address, IdentityReply{0, step.incarnation, *age, term});
}

bool ConflictResolver::receive(Step& step, const FenceClone& verdict) {
  if (verdict.incarnation == step.incarnation) return true;
  // The clone may have sent gossip with a later start count, which makes this node's gossip look
  // old.
  if (membership_.raise_start_count(verdict.starts))
    gossip_.raise_start(step.now, membership_.start_count());
  log_clone_fenced(step, verdict.incarnation);
  return false;
}

bool ConflictResolver::receive_from_clone(Step& step, const Message& message) {
  // From this node itself
  if (message.incarnation == 0 || message.incarnation == step.incarnation) return false;
  if (const auto* reply = std::get_if<IdentityReply>(&message.body)) {
    send_age_to_clone(step, {});
    return resolve_conflict(step, message.incarnation, *reply);
  }
  const auto* verdict = std::get_if<FenceClone>(&message.body);
  const bool sender_decides = message.incarnation > step.incarnation && is_only_manager();
  return verdict != nullptr && sender_decides && verdict->incarnation == step.incarnation;
}

// Returns true if this board must be fenced.
bool ConflictResolver::resolve_conflict(Step& step, uint64_t incarnation,
                                        const IdentityReply& reply) {
  const auto age = seniority(step.now);
  if (!age || (*age == kInfiniteAge && reply.age == kInfiniteAge)) return false;
  const bool decides = step.incarnation > incarnation;
  if (reply.age > *age) return decides;
  if (decides) step.send_on_all_connections(step.self, {}, FenceClone{incarnation, 0});
  // Workers that followed the other board return only to a higher term.
  if (is_only_manager() && manager_.is_running())
    manager_.replica()->raft().campaign_above_term(reply.term);
  log_clone_fenced(step, incarnation);
  return false;
}

void ConflictResolver::log_clone_fenced(Step& step, uint64_t incarnation) {
  if (std::exchange(logged_clone_, incarnation) == incarnation) return;
  step.log("fencing").warn(
      "another board uses a copy of this node's identity (a copied SD card?) and is fenced from "
      "the cluster");
}

}  // namespace es::node
