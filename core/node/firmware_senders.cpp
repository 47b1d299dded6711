// Decides who a sender is to this node, and so what it may send (core/identity/authorization.h has
// the table).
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

using identity::Sender;
using identity::Standing;

namespace {

// After a restart, the log may be ahead of the tables. Raft then counts a member whose name is in
// an entry that is not applied yet, and may need its vote to apply the entry.
bool counts_a_nameless_member(const Replica& replica) {
  const raft::Configuration& config = replica.raft().config();
  return std::any_of(config.voters.begin(), config.voters.end(), [&](uint64_t id) {
    const auto& nodes = replica.tables().rows<es::Node>();
    return std::none_of(nodes.begin(), nodes.end(), [&](const auto& row) {
      return row.second->manager && row.second->manager->raft_id == id;
    });
  });
}

}  // namespace

bool LocalNode::may_say(const PeerIdentity& from, identity::MessageKind kind, Instant now) const {
  if (kept_out_ || !identity::may_say(sender_of(from, now), kind, receiver())) return false;
  // A board takes no orders from a sender with its own identity. Like any manager, that sender may
  // read its logs.
  using Kind = identity::MessageKind;
  return kind >= Kind::kLogAsk || from.node != membership_.node ||
         kind == Kind::kIdentityQuestion || kind == Kind::kIdentityAnswer ||
         kind == Kind::kDuplicate;
}

identity::Receiver LocalNode::receiver() const {
  if (!replica_) return identity::Receiver::kWorker;
  return leader_ ? identity::Receiver::kLeader : identity::Receiver::kManager;
}

Sender LocalNode::sender_of(const PeerIdentity& from, Instant now) const {
  return identity::sender_of(from, membership_.cluster, standing(from, now));
}

// Returns true if the certificate is newer than the cluster's time when this node last heard from
// the leader.
bool LocalNode::is_news(const PeerIdentity& from) const {
  return from.valid_from != WallTime{} &&
         from.valid_from + identity::kBackdating > membership_.time_floor;
}

Standing LocalNode::standing(const PeerIdentity& from, Instant now) const {
  const NodeId node = from.node;
  if (is_removed(node)) return Standing::kRemoved;
  const auto& managers = membership_.managers;
  const auto known = replica_ ? replica_->tables().node(node) : nullptr;
  const bool named = vouched_for_ == node ||
                     std::any_of(managers.begin(), managers.end(),
                                 [&](const auto& one) { return one.node == node; }) ||
                     (known && (known->manager || known->spec.role == NodeRole::kManager));
  const bool was_one = es::is_removed(membership_.former_managers, node) && !is_news(from);
  const auto is_open = [&] {
    return is_forsaken(now, is_news(from) ? kNewsPatience : kForsakenAfter) ||
           (replica_ && counts_a_nameless_member(*replica_));
  };
  if (named || (!was_one && is_open()))
    return follows(node) ? Standing::kLeader : Standing::kManager;
  return known || was_one ? Standing::kNoManager : Standing::kUnknown;
}

bool LocalNode::is_removed(NodeId node) const {
  if (es::is_removed(membership_.removed_nodes, node)) return true;
  const auto cluster = replica_ ? replica_->tables().cluster() : nullptr;
  return cluster && es::is_removed(cluster->removed_nodes, node);
}

// The leader that has the session, or had it until something was missing in it.
bool LocalNode::follows(NodeId node) const { return link_.leader() && link_.leader()->node == node; }

bool LocalNode::is_forsaken(Instant now, Duration patience) const {
  return link_.session() == 0 && now - manager_heard_ >= patience;
}

// A node that was removed while it was away learns this from any manager that it talks to.
void LocalNode::turn_away(Step& step, Sender sender, NodeId node) {
  ++refused_messages_;
  if (sender != Sender::kRemoved) return;
  if (replica_) step.send(node, {}, Removed{});
  step.out.add(Disconnect{node});
}

}  // namespace es::node
