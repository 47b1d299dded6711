#pragma once
// IsolationFence: ends the only replica of a service that writes to shared storage, such as NFS, before
// the others start a replacement (docs/internals/design/volumes.md#shared-storage). They do that when
// this node is silent, because it hears no other one or because its daemon has stopped.

#include "core/agent/agent.h"
#include "core/node/membership/local_membership.h"

namespace es::node {

// Both are below the default time after which the leader replaces a stateful task.
constexpr Duration kIsolationStopTimeout = seconds(45);
constexpr Duration kIsolationKillTimeout = seconds(55);
// A task whose daemon has stopped may end this much before kIsolationKillTimeout.
constexpr Duration kIsolationRenewalInterval = seconds(2);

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
  // Call this before the agent acts. Returns the deadlines that end the tasks without a daemon.
  ports::VolumeDeadlines advance(Instant now);
  Instant next_deadline() const { return deadline_; }

 private:
  // Returns true if other nodes may have a quorum when this one hears none of them.
  bool has_quorum_elsewhere() const;
  bool may_be_replaced(const Task& task) const;
  void stop_if_isolated(Instant now, TaskId task);

  const LocalMembership& membership_;
  agent::Agent& agent_;
  Instant heard_at_;
  bool has_heard_ = false;  // Before that, a board that has booted may have been replaced already.
  bool has_killed_ = false;
  Instant renewal_due_;
  std::optional<Instant> expires_at_;  // not set: as an earlier daemon has left it
  Instant deadline_ = kNever;
};

}  // namespace es::node
