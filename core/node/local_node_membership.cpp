// The node's own role and membership: promotion, demotion, removal.

#include <algorithm>
#include <utility>

#include "core/model/removed_nodes.h"
#include "core/node/local_node.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

bool lists(const std::vector<wire::ManagerAddress>& managers, NodeId node) {
  return std::any_of(managers.begin(), managers.end(),
                     [&](const auto& one) { return one.node == node; });
}

}  // namespace

// Gossip ignores removed nodes, but remembers them only in memory. A worker has no tables, so it
// uses the leader's list. A removed node may be a member again if the managers were restored from
// older copies of their disks.
void LocalNode::forget_removed() {
  if (replica_) {
    for (const auto& [id, node] : replica_->tables().rows<es::Node>()) gossip_.remember(id);
  }
  const auto cluster = replica_ ? replica_->tables().cluster() : nullptr;
  for (const NodeId node : cluster ? cluster->removed_nodes : membership_.removed_nodes) {
    if (node != membership_.node) gossip_.forget(node);
  }
}

void LocalNode::update_former_managers(const std::vector<wire::ManagerAddress>& managers) {
  std::vector<NodeId>& former = membership_.former_managers;
  for (const wire::ManagerAddress& before : membership_.managers) {
    if (!lists(managers, before.node) && before.node != membership_.node)
      add_removed(former, before.node);
  }
  std::erase_if(former, [&](NodeId node) { return lists(managers, node); });
}

void LocalNode::set_removed(std::vector<NodeId> removed) {
  if (removed.size() > kMaxRemovedNodes) return;  // no leader sends more
  std::erase(removed, membership_.node);          // only a Removed message says that
  if (removed == membership_.removed_nodes) return;
  for (const NodeId before : membership_.removed_nodes) gossip_.remember(before);
  membership_.removed_nodes = std::move(removed);
  forget_removed();
}

std::vector<SocketAddress> LocalNode::gossip_seeds() const {
  std::vector<SocketAddress> seeds;
  for (const wire::ManagerAddress& manager : membership_.managers) {
    if (manager.node != membership_.node)
      seeds.push_back({manager.address.ip, options_.gossip_port});
  }
  return seeds;
}

// In both directions, the certificate comes first, because it decides what a node may do.
void LocalNode::apply_role(Step& step, NodeRole role, uint64_t raft_id) {
  if (role == membership_.role) {
    wanted_raft_id_ = 0;
    // This node was demoted and promoted while it was away. Raft has dropped its old id and waits
    // for the new one. Ids only increase, so a late message from an earlier leader cannot undo
    // this.
    if (role == NodeRole::kManager && raft_id > membership_.raft_id) start_replica(raft_id);
    if (role == certificate_role_) {
      // A renewal that is in progress continues.
      if (std::exchange(role_wanted_, false)) certificate_retry_ = kNever;
      return;
    }
  } else {
    wanted_raft_id_ = raft_id;
  }
  role_wanted_ = true;
  request_certificate(step);
}

void LocalNode::request_certificate(Step& step) {
  if (certificate_retry_ != kNever) return;
  certificate_retry_ = step.now + kCertificateRetryInterval;
  step.out.add(MakeSigningRequest{});
}

// Accepts a certificate only if this node requested it. The role changes when the certificate is in
// use. One that cannot be read changes nothing, and is requested again.
void LocalNode::receive_certificate_reply(Step& step, NodeId from,
                                          const wire::CertificateReply& message) {
  if (!follows(from) || !certificate_requested_ || installing_ || message.role > NodeRole::kManager)
    return;
  certificate_requested_ = false;
  installing_ = message.role;
  step.out.add(InstallCertificate{message.role, message.certificate, message.ca_certificates});
}

void LocalNode::certificate_installed(Step& step, const Status& status) {
  if (!installing_) return;
  const NodeRole role = *std::exchange(installing_, std::nullopt);
  if (!status.ok()) {
    step.legacy_log("cannot install the new certificate: " + status.error().message);
    if (certificate_retry_ == kNever) certificate_retry_ = step.now + kCertificateRetryInterval;
    return;
  }
  certificate_retry_ = kNever;
  role_wanted_ = false;
  certificate_role_ = role;
  if (has_stale_trust_bundle()) request_certificate(step);
  if (role == membership_.role) return;
  if (role == NodeRole::kManager)
    become_manager(step);
  else
    become_worker(step);
}

void LocalNode::become_manager(Step& step) {
  if (wanted_raft_id_ == 0) return;  // promotion revoked; a SessionInfo follows
  start_replica(std::exchange(wanted_raft_id_, 0));
  step.legacy_log("this node is now a manager");
}

// A new member of Raft starts with an empty log.
void LocalNode::start_replica(uint64_t raft_id) {
  membership_.role = NodeRole::kManager;
  membership_.raft_id = raft_id;
  leader_.reset();
  write_fresh_membership();
  auto replica = Replica::start(membership_.raft_id, prng_.next(), {}, options_.bounds);
  ES_ASSERT(replica.ok());  // an empty log is always valid
  replica_ = std::move(replica).value();
  outdated_ = false;
  if (disk_error_ || fence_reason_) replica_->halt();
  for (const wire::ManagerAddress& manager : membership_.managers) replica_->add_address(manager);
}

void LocalNode::become_worker(Step& step) {
  membership_.role = NodeRole::kWorker;
  membership_.raft_id = 0;
  leader_.reset();
  replica_.reset();
  outdated_ = false;
  forwarder_.close(step);
  step.out.node_statuses_changed = true;
  write_fresh_membership();
  step.legacy_log("this node is now a worker");
}

// Deletes the log in the same transaction that changes the role. A power failure between the two
// could leave a manager with its old Raft ID but without its vote. It could then vote twice in a
// term.
void LocalNode::write_fresh_membership() {
  writes_.forget_raft();
  ports::Batch batch;
  batch.reset_log = true;
  batch.records[kLostRecord] = std::nullopt;
  batch.records[kMembershipRecord] = wire::encode(membership_);
  writes_.add(std::move(batch));
}

void LocalNode::save_membership(Instant now) {
  membership_dirty_ = false;
  next_membership_ = now + kMembershipSaveInterval;
  ports::Batch batch;
  batch.records[kMembershipRecord] = wire::encode(membership_);
  writes_.add(std::move(batch));
}

void LocalNode::end_membership(Step& step, std::string reason) {
  if (left_) return;
  agent_.stop_all(step.wall);
  pump_agent(step);
  if (!fence_reason_) gossip_.leave(step.now);  // the other board with this identity stays a member
  forwarder_.close(step);
  leader_.reset();
  replica_.reset();
  left_ = true;
  step.out.add(ForgetCluster{std::move(reason)});
}

// Sends a few rounds of gossip, a tenth of a second apart, so that the other nodes need not wait
// for their timeouts. Returns when the next round is due.
Instant LocalNode::announce_leave(Step& step) {
  if (gossip_.self().state != gossip::MemberState::kLeft) return kNever;
  gossip_.tick(step.now);
  pump_gossip(step);
  return gossip_.next_deadline();
}

}  // namespace es::node
