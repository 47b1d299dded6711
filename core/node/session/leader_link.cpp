#include "core/node/session/leader_link.h"

#include <algorithm>
#include <utility>

namespace es::node {

bool LeaderLink::hinted(Instant now, uint64_t term, const wire::ManagerAddress& leader) {
  if (leader.node.empty() || (session_ != 0 && term <= this->term())) return false;
  if (hint_ && hint_->node == leader.node) return false;
  hint_ = leader;
  hint_attempts_ = 0;
  next_ask_ = std::max(now, hint_asked_ + kHintInterval);
  backoff_.reset();
  return true;
}

bool LeaderLink::is_older(uint64_t session, NodeId from) const {
  return session < last_session_ || (session >> 32 == term() && from != term_leader_);
}

void LeaderLink::close(Instant now) {
  if (std::exchange(session_, 0) != 0) closed_at_ = now;
}

bool LeaderLink::opened(Instant now, uint64_t session, const wire::ManagerAddress& from) {
  if (session == last_session_) return false;
  if (last_session_ != 0 && session > last_session_ && (session >> 32) - term() > kMaxTermsMissed)
    return false;
  const bool accepts_older = session_ == 0 && now - closed_at_ >= kOlderTermTimeout;
  if (last_session_ != 0 && is_older(session, from.node) && !accepts_older) return false;
  leader_ = from;
  term_leader_ = from.node;
  session_ = session;
  last_session_ = session;
  hint_.reset();
  backoff_.reset();
  next_check_ = now + kSessionCheckInterval;
  reply_deadline_ = kNever;
  return true;
}

bool LeaderLink::check_due(Instant now) {
  if (session_ == 0 || now + (is_aligned_ ? Duration() : kTimerSlack) < next_check_) return false;
  is_aligned_ = false;
  next_check_ = now + kSessionCheckInterval;
  reply_deadline_ = earlier(reply_deadline_, now + kSessionReplyTimeout);
  return true;
}

bool LeaderLink::close_if_timed_out(Instant now) {
  if (session_ == 0 || now < extended_reply_deadline()) return false;
  close(now);
  leader_.reset();
  next_ask_ = now;
  return true;
}

void LeaderLink::set_extra_timeout(NodeId node, Duration extra) {
  if (extra == Duration{})
    extra_timeouts_.erase(node);
  else
    extra_timeouts_[node] = extra;
}

Instant LeaderLink::extended_reply_deadline() const {
  if (reply_deadline_ == kNever) return kNever;
  const auto extra = extra_timeouts_.find(session_leader());
  return extra == extra_timeouts_.end() ? reply_deadline_ : reply_deadline_ + extra->second;
}

bool LeaderLink::lost(Instant now, NodeId node) {
  if (hint_ && hint_->node == node) hint_.reset();
  if (!follows(node)) return false;
  leader_.reset();
  const bool was_open = session_ != 0;
  close(now);
  // Not at once: the other managers are still electing a leader, which will send a hello.
  next_ask_ = now + kMinRegisterBackoff;
  return was_open;
}

void LeaderLink::reopen(Instant now) {
  close(now);
  next_ask_ = now;
}

std::optional<wire::ManagerAddress> LeaderLink::next_to_ask(Instant now) {
  if ((session_ != 0 && !hint_) || now < next_ask_) return std::nullopt;
  next_ask_ = now + backoff_.next();
  if (hint_) {
    const wire::ManagerAddress asked = *hint_;
    hint_asked_ = now;
    if (++hint_attempts_ == kMaxHintAttempts) hint_.reset();
    return asked;
  }
  if (leader_) {
    const wire::ManagerAddress asked = *leader_;
    // It does not reply, so ask the others from now on
    if (backoff_.peek() > kMinRegisterBackoff * 4) leader_.reset();
    return asked;
  }
  if (managers_.empty()) return std::nullopt;
  next_manager_ = (next_manager_ + 1) % managers_.size();
  return managers_[next_manager_];
}

}  // namespace es::node
