// Copies of an only manager. No other manager can decide between the two boards, so they do it
// themselves. A worker that hears the second board tells the first one. Both then say, over a
// connection that shows the identity, how long they have been up. The board that started later
// stays out.
//
// Only the board with the higher incarnation decides. If both compared their ages, at different
// moments, both could stay, or both could go. Until then, each worker keeps to the board that has
// its session.

#include <variant>

#include "core/identity/node_words.h"
#include "core/node/local_node.h"

namespace es::node {

namespace {

// How often a message from a worker may cause a dial.
constexpr Duration kNamesakePause = seconds(1);

constexpr Duration kForEver = kNever - Instant{};

}  // namespace

bool LocalNode::is_only_manager() const {
  if (!replica_) return false;
  const raft::Configuration& config = replica_->raft().config();
  return config.voters.size() == 1 && config.voters.front() == replica_->raft().id();
}

// Returns false for messages from another board with the identity of this worker's leader. It is
// not a restart of the leader: that breaks the connection, and the session with it. A leader that
// lost its power does not answer the next session check.
bool LocalNode::keeps_to_the_leader(Step& step, NodeId from, const Message& message) {
  if (replica_ || link_.session() == 0 || !follows(from) || message.incarnation == 0 ||
      session_incarnation_ == 0)
    return true;
  const bool is_another = message.incarnation != session_incarnation_;
  // Each message may be answered with another one. Without a pause, two answers to one message
  // would grow forever.
  const bool is_time = !is_another || step.now >= next_namesake_;
  if (is_another) {
    if (const auto* hello = std::get_if<LeaderHello>(&message.body))
      another_start_ = hello->leader.address;
    if (is_time) {
      next_namesake_ = step.now + kNamesakePause;
      link_.check_now(step.now);
    }
  }
  // Use all connections: a board that dials may have replaced the connection of the other one.
  if (another_start_ && is_time) step.send_everywhere(from, {}, AnotherStart{*another_start_});
  if (!is_another) another_start_.reset();
  return !is_another;
}

// A member of a group is judged by its group, not by a copy of its card from the time when it was
// alone. A node without a session may have lost its group for a moment or for good, so it neither
// judges nor is judged.
std::optional<Duration> LocalNode::seniority(Instant now) const {
  if (is_only_manager()) return now - started_;
  if (link_.session() == 0) return std::nullopt;
  return kForEver;
}

void LocalNode::receive_another_start(Step& step, const AnotherStart& message) {
  if (message.address != options_.address && identity::check_address(message.address).ok())
    greet_namesake(step, message.address);
}

void LocalNode::greet_namesake(Step& step, const SocketAddress& address) {
  const auto age = seniority(step.now);
  if (!age || step.now < next_namesake_) return;
  next_namesake_ = step.now + kNamesakePause;
  const uint64_t term = replica_ ? replica_->raft().term() : 0;
  step.send_everywhere(step.self, address, IdentityAnswer{0, incarnation_, *age, term});
}

// The sender has this node's key.
void LocalNode::hear_namesake(Step& step, const Message& message) {
  // From this node itself
  if (message.incarnation == 0 || message.incarnation == incarnation_) return;
  if (const auto* greeting = std::get_if<IdentityAnswer>(&message.body)) {
    greet_namesake(step, {});
    compare_with(step, message.incarnation, *greeting);
  } else if (const auto* verdict = std::get_if<Duplicate>(&message.body)) {
    const bool decides = message.incarnation > incarnation_ && is_only_manager();
    if (decides && verdict->incarnation == incarnation_) stay_out(step);
  }
}

void LocalNode::compare_with(Step& step, uint64_t incarnation, const IdentityAnswer& greeting) {
  const auto age = seniority(step.now);
  if (!age || (*age == kForEver && greeting.age == kForEver)) return;
  const bool decides = incarnation_ > incarnation;
  if (greeting.age > *age) {
    if (decides) stay_out(step);
    return;
  }
  if (decides) step.send_everywhere(step.self, {}, Duplicate{incarnation, 0});
  // Workers that followed the other board return only to a higher term.
  if (is_only_manager() && !replica_->is_halted()) replica_->raft().outgrow(greeting.term);
  copy_is_kept_out(step, incarnation);
}

}  // namespace es::node
