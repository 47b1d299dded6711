#pragma once
// ConflictResolver: decides whether this board must be fenced because another one has its identity.
// This prevents a split brain. Usually, a manager sends the verdict (clone_arbiter.h).
//
// No other manager can decide between two boards of an only manager, so they do it themselves. A
// worker that gets a message from the second board reports it to the first one. Both then exchange
// their uptimes over a connection with their shared identity. The board that started later is
// fenced.
//
// Only the board with the higher incarnation decides. If both compared their ages, at different
// moments, both could stay, or both could go. Until then, each worker follows the board that has
// its session.

#include <optional>

#include "core/node/manager/manager.h"
#include "core/node/session/agent_session.h"

namespace es::node {

class ConflictResolver {
 public:
  // The referenced objects must outlive the resolver. `now`: the start of this node.
  ConflictResolver(LocalMembership& membership, gossip::Gossip& gossip, AgentSession& session,
                   Manager& manager, Instant now)
      : membership_(membership),
        gossip_(gossip),
        session_(session),
        manager_(manager),
        started_at_(now) {}

  // The leader's process with this incarnation has opened a session; 0: unknown.
  void session_opened(uint64_t incarnation);
  // Returns false for messages from another board with the identity of this worker's leader.
  bool check_leader_incarnation(Step& step, NodeId from, const Message& message);
  // A worker reports another board with this node's identity.
  void receive(Step& step, const IdentityConflict& report);
  // Handles the verdict of a manager. Returns true if this board must be fenced.
  [[nodiscard]] bool receive(Step& step, const FenceClone& verdict);
  // Handles a message whose sender has this node's key. Returns true if this board must be fenced.
  [[nodiscard]] bool receive_from_clone(Step& step, const Message& message);

 private:
  bool is_only_manager() const;
  std::optional<Duration> seniority(Instant now) const;
  void send_age_to_clone(Step& step, const SocketAddress& address);
  bool resolve_conflict(Step& step, uint64_t incarnation, const IdentityReply& reply);
  void log_clone_fenced(Step& step, uint64_t incarnation);

  LocalMembership& membership_;
  gossip::Gossip& gossip_;
  AgentSession& session_;
  Manager& manager_;
  const Instant started_at_;
  uint64_t leader_incarnation_ = 0;  // see session_opened()
  // Address of another board with that leader's identity, until the leader was told
  std::optional<SocketAddress> leader_clone_address_;
  Instant next_message_{0};
  uint64_t logged_clone_ = 0;  // the last clone of this node that was logged
};

}  // namespace es::node
