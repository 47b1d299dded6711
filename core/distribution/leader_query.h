#pragma once
// LeaderQuery: one search at a time that waits for the leader's reply.

#include <cstdint>

#include "core/distribution/context.h"

namespace es::distribution {

class LeaderQuery {
 public:
  // Must exceed two polls (kPollTimeout), and the time that a reply waits on a slow link.
  static constexpr Duration kTimeout = seconds(20);
  // How often an open query checks whether the leader has changed.
  static constexpr Duration kCheckInterval = milliseconds(500);

  // Replaces an open query. Sets the search's `request`.
  void send(Context& context, wire::ImageSearch search);
  void close() { deadline_ = kNever; }
  bool is_open() const { return deadline_ != kNever; }

  // Each returns true, and closes the query, if this is its reply, or if there will be none.
  bool take_reply(NodeId from, const wire::ImageOffers& reply);
  bool take_failure(const View& view);
  void peer_lost(NodeId node);
  // When to call take_failure() again.
  Instant next_check(Instant now) const { return is_open() ? now + kCheckInterval : kNever; }

 private:
  NodeId leader_;  // empty: there was none, or it is lost
  uint64_t request_ = 0;
  Instant deadline_ = kNever;
};

}  // namespace es::distribution
