#pragma once
// PeerAuthorizer: determines the role of a sender, and so what it may send
// (core/identity/authorization.h has the table).
//
// The list of removed nodes comes first. A manager is a node that the tables or the leader's last
// list of managers name, or that a manager has named as leader since then: it may have been
// promoted while this node was away. A demoted node may still have an old manager's certificate,
// which counts as a worker's. A certificate that is newer than everything that this node knows is
// not an old one.

#include "core/identity/authorization.h"
#include "core/node/manager/manager.h"

namespace es::node {

// A node is isolated if it has no session, and no message from a known manager for
// kIsolationTimeout. It then accepts any manager's certificate: all managers may have been replaced
// while it was away. Nodes that it knows as removed or demoted are not accepted. A certificate that
// is newer than everything that the node knows is accepted after kNewCertificateIsolationTimeout,
// even from a demoted node, which must have been promoted again. Both must exceed an election, so
// that a failover does not widen trust (docs/internals/design/security.md#authorization).
constexpr Duration kIsolationTimeout = seconds(30);
constexpr Duration kNewCertificateIsolationTimeout = seconds(2);

class PeerAuthorizer {
 public:
  // The referenced objects must outlive the authorizer.
  PeerAuthorizer(const wire::Membership& membership, const LeaderLink& link, const Manager& manager,
                 Instant now)
      : membership_(membership), link_(link), manager_(manager), last_manager_contact_(now) {}

  // Returns true if a member may send this message to this node now.
  bool authorize(const PeerIdentity& from, identity::MessageKind kind, Instant now) const;
  // Returns false, and counts a refusal, if a node's description or address is invalid.
  bool validate(Step& step, NodeId from, const wire::Register& registration);
  // A message from this member was accepted.
  void record_contact(Instant now, const PeerIdentity& from);
  // Counts a message that was not authorized. A removed node is told so, and disconnected.
  void refuse(Step& step, const PeerIdentity& from);
  void count_refusal() { ++refusals_; }
  uint64_t refusals() const { return refusals_; }
  // A trusted manager has named this node as leader. Empty: the leader has sent all managers since.
  void set_hinted_leader(NodeId node) { hinted_leader_ = node; }

 private:
  identity::Sender sender_of(const PeerIdentity& from, Instant now) const;
  identity::PeerRole peer_role(const PeerIdentity& from, Instant now) const;

  const wire::Membership& membership_;
  const LeaderLink& link_;
  const Manager& manager_;
  NodeId hinted_leader_;
  Instant last_manager_contact_;  // when a trusted manager last sent a message
  uint64_t refusals_ = 0;
};

}  // namespace es::node
