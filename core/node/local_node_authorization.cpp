// Determines the role of a sender, and so what it may send (core/identity/authorization.h has the
// table).
//
// The list of removed nodes comes first. A manager is a node that the tables or the leader's last
// list of managers name, or that a manager has named as leader since then: it may have been
// promoted while this node was away. A demoted node may still have an old manager's certificate,
// which counts as a worker's. A certificate that is newer than everything that this node knows is
// not an old one.

#include <algorithm>

#include "core/identity/certificate_policy.h"
#include "core/model/removed_nodes.h"
#include "core/node/local_node.h"

namespace es::node {

using identity::PeerRole;
using identity::Sender;

namespace {

// After a restart, the log may be ahead of the tables. Raft then counts a member whose name is in
// an entry that is not applied yet, and may need its vote to apply the entry.
bool has_unidentified_voter(const Replica& replica) {
  const raft::Configuration& config = replica.raft().config();
  return std::any_of(config.voters.begin(), config.voters.end(), [&](uint64_t id) {
    const auto& nodes = replica.tables().rows<es::Node>();
    return std::none_of(nodes.begin(), nodes.end(), [&](const auto& row) {
      return row.second->manager && row.second->manager->raft_id == id;
    });
  });
}

}  // namespace

bool LocalNode::authorize(const PeerIdentity& from, identity::MessageKind kind, Instant now) const {
  if (fence_reason_ || !identity::authorize(sender_of(from, now), kind, receiver())) return false;
  // From a sender with its own identity, a board accepts only messages about the identity conflict.
  // Like any manager, that sender may read its logs.
  using Kind = identity::MessageKind;
  return kind >= Kind::kLogSubscribe || from.node != membership_.node ||
         kind == Kind::kIdentityChallenge || kind == Kind::kIdentityReply ||
         kind == Kind::kFenceClone;
}

identity::Receiver LocalNode::receiver() const {
  if (!replica_) return identity::Receiver::kWorker;
  return leader_ ? identity::Receiver::kLeader : identity::Receiver::kManager;
}

Sender LocalNode::sender_of(const PeerIdentity& from, Instant now) const {
  return identity::sender_of(from, membership_.cluster, peer_role(from, now));
}

// Returns true if the certificate is newer than the cluster's time when this node last heard from
// the leader.
bool LocalNode::has_new_certificate(const PeerIdentity& from) const {
  return from.valid_from != WallTime{} &&
         from.valid_from + identity::kBackdating > membership_.time_floor;
}

PeerRole LocalNode::peer_role(const PeerIdentity& from, Instant now) const {
  const NodeId node = from.node;
  if (is_removed(node)) return PeerRole::kRemoved;
  const auto& managers = membership_.managers;
  const auto known = replica_ ? replica_->tables().node(node) : nullptr;
  const bool named = hinted_leader_ == node ||
                     std::any_of(managers.begin(), managers.end(),
                                 [&](const auto& one) { return one.node == node; }) ||
                     (known && (known->manager || known->spec.role == NodeRole::kManager));
  const bool is_former =
      es::is_removed(membership_.former_managers, node) && !has_new_certificate(from);
  const auto trusts_any_manager = [&] {
    return is_isolated(now, has_new_certificate(from) ? kNewCertificateIsolationTimeout
                                                      : kIsolationTimeout) ||
           (replica_ && has_unidentified_voter(*replica_));
  };
  if (named || (!is_former && trusts_any_manager()))
    return follows(node) ? PeerRole::kLeader : PeerRole::kManager;
  return known || is_former ? PeerRole::kNoManager : PeerRole::kUnknown;
}

bool LocalNode::is_removed(NodeId node) const {
  if (es::is_removed(membership_.removed_nodes, node)) return true;
  const auto cluster = replica_ ? replica_->tables().cluster() : nullptr;
  return cluster && es::is_removed(cluster->removed_nodes, node);
}

// The leader that has the session, or had it until something was missing in it.
bool LocalNode::follows(NodeId node) const {
  return link_.leader() && link_.leader()->node == node;
}

bool LocalNode::is_isolated(Instant now, Duration timeout) const {
  return link_.session() == 0 && now - last_manager_contact_ >= timeout;
}

// A node that was removed while it was away learns this from any manager that it talks to.
void LocalNode::refuse_message(Step& step, Sender sender, NodeId node) {
  ++refused_messages_;
  if (sender != Sender::kRemoved) return;
  if (replica_) step.send(node, {}, Removed{});
  step.out.add(Disconnect{node});
}

}  // namespace es::node
