#include "core/node/membership/peer_authorizer.h"

#include <algorithm>

#include "core/identity/certificate_policy.h"
#include "core/identity/node_validation.h"
#include "core/model/removed_nodes.h"

namespace es::node {

using identity::PeerRole;
using identity::Sender;

namespace {

// After a restart, the log may be ahead of the tables. Raft then counts a member whose name is in
// an entry that is not applied yet, and may need its vote to apply the entry.
bool has_unidentified_voter(const Replica& replica) {
  const raft::Configuration& config = replica.raft().config();
  return std::any_of(config.voters.begin(), config.voters.end(), [&](uint64_t id) {
    return std::ranges::none_of(replica.tables().managers(), [&](NodeId one) {
      const auto node = replica.tables().node(one);
      return node->manager && node->manager->raft_id == id;
    });
  });
}

// Returns true if the certificate is newer than the cluster's time when this node last heard from
// the leader.
bool has_new_certificate(const PeerIdentity& from, WallTime time_floor) {
  return from.valid_from != WallTime{} && from.valid_from + identity::kBackdating > time_floor;
}

}  // namespace

bool PeerAuthorizer::authorize(const PeerIdentity& from, identity::MessageKind kind,
                               Instant now) const {
  const identity::Receiver receiver = manager_.leader()    ? identity::Receiver::kLeader
                                      : manager_.replica() ? identity::Receiver::kManager
                                                           : identity::Receiver::kWorker;
  if (!identity::authorize(sender_of(from, now), kind, receiver)) return false;
  // From a sender with its own identity, a board accepts only messages about the identity conflict.
  // Like any manager, that sender may read its logs.
  using Kind = identity::MessageKind;
  return kind >= identity::kFirstOutOfBandKind || from.node != membership_.node ||
         kind == Kind::kIdentityChallenge || kind == Kind::kIdentityReply ||
         kind == Kind::kFenceClone;
}

Sender PeerAuthorizer::sender_of(const PeerIdentity& from, Instant now) const {
  return identity::sender_of(from, membership_.cluster, peer_role(from, now));
}

PeerRole PeerAuthorizer::peer_role(const PeerIdentity& from, Instant now) const {
  const NodeId node = from.node;
  const Replica* replica = manager_.replica();
  const auto cluster = replica ? replica->tables().cluster() : nullptr;
  if (is_removed(membership_.removed_nodes, node) ||
      (cluster && is_removed(cluster->removed_nodes, node)))
    return PeerRole::kRemoved;
  const auto known = replica ? replica->tables().node(node) : nullptr;
  const bool named = hinted_leader_ == node ||
                     std::ranges::any_of(membership_.managers,
                                         [&](const auto& one) { return one.node == node; }) ||
                     (known && (known->manager || known->spec.role == NodeRole::kManager));
  const bool is_new = has_new_certificate(from, membership_.time_floor);
  const bool is_former = is_removed(membership_.former_managers, node) && !is_new;
  const auto trusts_any_manager = [&] {
    const Duration timeout = is_new ? kNewCertificateIsolationTimeout : kIsolationTimeout;
    const bool is_isolated = link_.session() == 0 && now - last_manager_contact_ >= timeout;
    return is_isolated || (replica && has_unidentified_voter(*replica));
  };
  if (named || (!is_former && trusts_any_manager()))
    return link_.follows(node) ? PeerRole::kLeader : PeerRole::kManager;
  return known || is_former ? PeerRole::kNoManager : PeerRole::kUnknown;
}

bool PeerAuthorizer::validate(Step& step, NodeId from, const wire::Register& registration) {
  Status valid = identity::check_description(registration.description);
  if (valid.ok() && !registration.address.ip.empty())
    valid = identity::check_address(registration.address);
  if (valid.ok()) return true;
  count_refusal();
  step.log("session").warn("registration refused", {{"node", from}, {"error", valid.error()}});
  return false;
}

// Does not count a manager that is accepted only because no known manager has sent anything for a
// long time: its first message would end that.
void PeerAuthorizer::record_contact(Instant now, const PeerIdentity& from) {
  if (sender_of(from, last_manager_contact_) >= Sender::kManager) last_manager_contact_ = now;
}

// A node that was removed while it was away learns this from any manager that it talks to.
void PeerAuthorizer::refuse(Step& step, const PeerIdentity& from) {
  count_refusal();
  if (sender_of(from, step.now) != Sender::kRemoved) return;
  if (manager_.replica()) step.send(from.node, {}, Removed{});
  step.out.add(Disconnect{from.node});
}

}  // namespace es::node
