#pragma once
// SessionRouter: decides whether the messages of a session go directly, or through a follower that
// relays them (docs/internals/design/networks.md#connections). A session takes the way of the
// registration that opened it.
//
// A worker always registers directly. If a follower has named the leader and no session opens, it
// also registers through that follower. While its session is relayed, it registers directly from
// time to time; if that arrives, a direct session replaces the relayed one.

#include <map>
#include <optional>
#include <vector>

#include "core/base/backoff.h"
#include "core/node/manager/manager.h"
#include "core/node/session/agent_session.h"

namespace es::node {

// How long a worker waits for a direct session before it asks for a relayed one. Must exceed a
// handshake and a registration. Together with the time to find a follower (twice
// kMinRegisterBackoff), it must stay below kSessionTimeout - kSessionLateTimeout.
constexpr Duration kRelayDelay = seconds(1);
// How often a worker with a relayed session tries the direct way. Must exceed the time until a dial
// fails.
constexpr Duration kDirectRetryInterval = seconds(15);

class SessionRouter {
 public:
  // The referenced objects must outlive the router.
  SessionRouter(AgentSession& session, const Manager& manager)
      : session_(session), manager_(manager) {}

  // The follower that relays messages to `node`; empty: they go directly.
  NodeId relay_to(NodeId node) const;
  // The nodes whose messages `relay` relays.
  std::vector<NodeId> nodes_behind(NodeId relay) const;

  // `follower` replied to a registration that `leader` leads; empty: it knows no leader.
  void leader_named(Step& step, NodeId follower, NodeId leader);
  // This node's session was opened by a message through `relay`; empty: by a direct one.
  void session_opened(Step& step, NodeId leader, NodeId relay);
  // A board registered as `node` through `relay`; empty: directly. One that is not admitted may be
  // a clone, and does not change the way of the session. Pre: this node leads.
  void registered(NodeId node, NodeId relay, bool is_admitted);
  // The control connection with `node` broke. Closes this node's session if `node` relayed it.
  void peer_lost(Step& step, NodeId node);
  // The node was removed from the cluster.
  void forget(NodeId node) { relays_.erase(node); }

  // Sends the registration that is due.
  void advance(Step& step);
  // Sets the relay of the messages that `step` sends. Call this once, at its end.
  void route(Step& step) const;
  Instant next_deadline() const;

 private:
  struct Detour {
    NodeId leader;
    NodeId follower;
    Instant next_relayed;  // registration, while no session is open
    Instant next_direct;   // registration, while the relayed session is open
    Backoff backoff{kRelayDelay, kMaxRegisterBackoff};
  };

  AgentSession& session_;
  const Manager& manager_;
  // On the leader, for nodes in the tables; on a worker, for its leader only. An empty relay: the
  // session is direct, but a board with this identity may be reachable only through a follower.
  std::map<NodeId, NodeId> relays_;
  std::optional<Detour> detour_;  // only on a worker without a direct session
};

}  // namespace es::node
