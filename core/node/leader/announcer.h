#pragma once
// Announcer: the messages that the leader sends unasked and outside of sessions: LeaderHello to
// nodes that have no session, and StateHashCheck to the other managers.

#include <cstdint>

#include "core/base/backoff.h"
#include "core/node/manager/replica.h"
#include "core/node/step.h"
#include "core/state/liveness.h"

namespace es::node {

// Backoff between two hellos to a node without a session. The minimum must stay below
// kHelloGracePeriod, so that a node gets a second hello before it is down. The maximum can be long,
// because a node that returns registers by itself.
constexpr Duration kMinHelloBackoff = seconds(2);
constexpr Duration kMaxHelloBackoff = seconds(60);

// Minimum interval between two StateHashChecks to the other managers. It bounds both their traffic
// and the time for which divergence goes unnoticed.
constexpr Duration kStateHashInterval = seconds(1);

class Announcer {
 public:
  // `replica` leads. Both outlive the announcer.
  Announcer(const Replica& replica, const state::Liveness& liveness)
      : replica_(replica), liveness_(liveness), term_(replica.raft().term()) {}

  // Sends a hello to all nodes when the term starts, then only to nodes without a session, with
  // backoff. They may have missed the first hello, or know only old addresses of managers.
  void send_hellos(Step& step);
  // Restarts the backoff of hellos. Call this when the state of a node has changed.
  void reset_hello_backoff(Instant now);
  // Sends at most one check per kStateHashInterval, and only if there is something new to compare.
  void send_state_hash(Step& step);
  // Makes the next check due even if the tables stay the same.
  void repeat_state_hash() { state_hash_sent_index_ = 0; }
  Instant next_deadline() const;

 private:
  const Replica& replica_;
  const state::Liveness& liveness_;
  uint64_t term_;
  bool hello_sent_to_self_ = false;
  Instant next_hello_{0};
  Backoff hello_backoff_{kMinHelloBackoff, kMaxHelloBackoff};
  uint64_t state_hash_sent_index_ = 0;  // index of the tables
  Instant next_state_hash_{0};
};

}  // namespace es::node
