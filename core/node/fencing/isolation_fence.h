#pragma once
// IsolationFence: stops the only replica of a service that writes to shared storage, such as NFS, while
// this node hears no other one (docs/internals/design/volumes.md#failover). The others then start a
// replacement, and the storage may still be reachable from both sides.

#include "core/agent/agent.h"
#include "core/node/membership/local_membership.h"

namespace es::node {

// Both are below the default time after which the leader replaces a stateful task.
constexpr Duration kIsolationStopTimeout = seconds(45);
constexpr Duration kIsolationKillTimeout = seconds(55);

class IsolationFence {
 public:
  // The referenced objects must outlive this one.
  IsolationFence(const LocalMembership& membership, agent::Agent& agent)
      : membership_(membership), agent_(agent) {}

  void start(Instant now) { heard_at_ = now; }
  // Another node has sent something.
  void heard(Instant now) {
    heard_at_ = now;
    has_heard_ = true;
    has_killed_ = false;
  }
  // Call this before the agent acts.
  void advance(Instant now);
  Instant next_deadline() const { return deadline_; }

 private:
  const LocalMembership& membership_;
  agent::Agent& agent_;
  Instant heard_at_;
  bool has_heard_ = false;  // Before that, a board that has booted may have been replaced already.
  bool has_killed_ = false;
  Instant deadline_ = kNever;
};

}  // namespace es::node
