// How a node handles each message. Its sender was already checked (local_node_authorization.cpp).

#include <algorithm>

#include "core/base/overloaded.h"
#include "core/node/local_node.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

bool same_nodes(const std::vector<wire::ManagerAddress>& a,
                const std::vector<wire::ManagerAddress>& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const auto& one, const auto& other) {
    return one.node == other.node && one.raft_id == other.raft_id;
  });
}

}  // namespace

void LocalNode::receive(Step& step, const PeerIdentity& from, const SocketAddress& address,
                        const Message& whole) {
  const NodeId sender = from.node;
  std::visit(
      Overloaded{
          [&](const raft::Message& message) {
            receive_raft(step, sender, address, message, whole.incarnation);
            // Without a session, ask the leader of the group: the managers that this node knows may
            // have been demoted while it was away.
            const bool from_leader = replica_ && replica_->raft().leader() == message.from;
            if (from_leader && link_.session() == 0)
              follow_leader_hint(step, replica_->raft().term(), {sender, message.from, address});
          },
          [&](const wire::JoinRequest& message) { pass_to_leader(step, sender, message); },
          [&](const wire::JoinReply& message) { forwarder_.join_reply(step, sender, message); },
          [&](const wire::CertificateRequest& message) {
            if (leader_) leader_->certificate_request(step, sender, message);
          },
          [&](const wire::CertificateReply& message) {
            receive_certificate_reply(step, sender, message);
          },
          [&](const wire::Register& message) { receive_register(step, sender, message); },
          [&](const wire::SessionInfo& message) {
            receive_session_info(step, sender, message, whole.incarnation);
          },
          [&](const wire::Assignments& message) { receive_assignments(step, sender, message); },
          [&](const wire::StatusReport& message) {
            if (leader_ && leader_->report(step, sender, message))
              clone_detector_.record_contact(step.now, sender);
          },
          [&](const wire::StatusAck& message) {
            if (follows(sender)) agent_.acknowledged(message);
          },
          [&](const CommandRequest& message) { pass_to_leader(step, sender, message); },
          [&](const CommandReply& message) { forwarder_.command_reply(step, sender, message); },
          [&](const LeaderHello& message) {
            if (message.leader.node != sender) return;
            set_manager_address(step, sender, message.leader.address);
            follow_leader_hint(step, message.term, message.leader);
          },
          [&](const NotLeader& message) { follow_leader_hint(step, message.term, message.leader); },
          [&](const Removed&) { end_membership(step, "it was removed from the cluster"); },
          [&](const Leaving& message) {
            if (leader_) leader_->leaving(sender, message);
          },
          [&](const wire::SessionCheck& message) { receive_session_check(step, from, message); },
          [&](const wire::SessionState& message) { receive_session_state(step, sender, message); },
          [&](const IdentityChallenge& message) {
            receive_identity_challenge(step, sender, message);
          },
          [&](const IdentityReply& message) { receive_identity_reply(step, sender, message); },
          [&](const FenceClone& message) { receive_fence_clone(step, sender, message); },
          [&](const StateHashCheck& message) {
            receive_state_hash_check(sender, message, whole.incarnation);
          },
          [&](const IdentityConflict& message) { receive_identity_conflict(step, message); },
          [&](const wire::AssignmentsAck& message) {
            if (leader_ && leader_->assignments_acknowledged(step, sender, message))
              clone_detector_.record_contact(step.now, sender);
          },
      },
      whole.body);
}

// While too much waits for the disk, drops messages that cause more writes, as a network might. The
// leader sends them again. Votes and heartbeats are accepted, because a slow disk is no reason for
// an election.
void LocalNode::receive_raft(Step& step, NodeId from, const SocketAddress& address,
                             const raft::Message& message, uint64_t incarnation) {
  if (!replica_) return;
  if (replica_->is_halted()) return refuse_quiescence(step, from, address, message);
  if (detect_cloned_leader(step, from, message, incarnation)) return;
  const bool grows = std::holds_alternative<raft::Append>(message.body) ||
                     std::holds_alternative<raft::SnapshotChunk>(message.body);
  if (grows && writes_.is_full()) return writes_.held_back();
  replica_->receive(from, address, message);
}

// Returns false if this node does not lead, or if too many requests wait already.
bool LocalNode::queue_early_request(NodeId from, Body body) {
  if (!replica_ || !replica_->leads() || early_requests_.size() == kMaxEarlyRequests) return false;
  early_requests_.emplace_back(from, Message{std::move(body)});
  return true;
}

void LocalNode::pass_to_leader(Step& step, NodeId from, const CommandRequest& message) {
  if (leader_) return leader_->command(step, from, message);
  if (queue_early_request(from, message)) return;
  if (replica_ && replica_->leads())
    return step.send(from, {}, refusal_of(message.request, leader_is_busy()));
  CommandReply reply;
  reply.request = message.request;
  reply.not_leader = true;
  step.send(from, {}, std::move(reply));
}

void LocalNode::pass_to_leader(Step& step, NodeId from, const wire::JoinRequest& message) {
  if (leader_) return leader_->join(step, from, message);
  if (queue_early_request(from, message)) return;
  wire::JoinReply reply;
  reply.request = message.request;
  reply.error = "the managers are electing a leader; try again in a moment";
  reply.ask_another = true;
  step.send(from, {}, std::move(reply));
}

// A manager that this node trusts has named the leader. So that node is a manager, too, even if it
// was promoted while this node was away.
void LocalNode::follow_leader_hint(Step& step, uint64_t term, const wire::ManagerAddress& leader) {
  if (leader.node.empty()) return;
  hinted_leader_ = leader.node;
  wire::ManagerAddress present = leader;
  present.address = current_address(leader);
  if (!link_.hinted(step.now, term, present)) return;
  if (const auto manager = link_.next_to_ask(step.now)) send_register(step, *manager);
}

void LocalNode::send_register(Step& step, const wire::ManagerAddress& to) {
  step.send(to, wire::Register{options_.description, options_.address, incarnation_, starts_.count,
                               options_.bounds.feature_level});
}

void LocalNode::receive_register(Step& step, NodeId from, const wire::Register& message) {
  const bool is_admitted = admit_registration(step, from, message);
  if (leader_) {
    if (is_admitted) leader_->register_node(step, from, message);
    return;
  }
  NotLeader reply;
  if (replica_) {
    reply.term = replica_->raft().term();
    if (const auto leader = replica_->leader(); leader && leader->node != step.self)
      reply.leader = *leader;
  }
  step.send(from, message.address, std::move(reply));
}

void LocalNode::receive_session_info(Step& step, NodeId from, const wire::SessionInfo& message,
                                     uint64_t incarnation) {
  if (message.role > NodeRole::kManager) return;
  // For another board with this identity
  if (message.incarnation != 0 && message.incarnation != incarnation_) return;
  const bool new_session = message.session != link_.session();
  if (new_session) {
    wire::ManagerAddress leader{from, 0, {}};
    for (const wire::ManagerAddress& manager : message.managers) {
      if (manager.node == from) leader = manager;
    }
    const uint64_t last_term = link_.term();
    if (!link_.opened(step.now, message.session, leader)) return;
    if (link_.term() < last_term) {
      step.legacy_log("the leader's term went back from " + std::to_string(last_term) + " to " +
                      std::to_string(link_.term()) +
                      ": the managers were restored from older copies of their disks");
    }
    agent_.session_opened(message.session);
    step.send(leader, agent_.assignments_ack());
    ack_pending_ = false;
    acknowledged_assignments_ = 0;
    session_incarnation_ = incarnation;
    leader_clone_address_.reset();
  } else if (!follows(from)) {
    return;
  }
  step.out.node_statuses_changed =
      step.out.node_statuses_changed || node_statuses_ != message.node_statuses;
  node_statuses_ = message.node_statuses;
  const wire::Membership before = membership_;
  membership_.time_floor = std::max(membership_.time_floor, message.time_floor);
  set_managers(step, message.managers);
  set_removed(message.removed_nodes);
  if (membership_.gossip_keys != message.gossip_keys) {
    membership_.gossip_keys = message.gossip_keys;
    step.out.add(UseGossipKeys{message.gossip_keys});
  }
  // New addresses can wait (see kMembershipSaveInterval), but not a change of the trusted nodes. If
  // a manager restarts without a new manager in its list, it refuses that manager's vote, which it
  // may need for a majority.
  const bool trust_changed = membership_.gossip_keys != before.gossip_keys ||
                             !same_nodes(membership_.managers, before.managers) ||
                             membership_.removed_nodes != before.removed_nodes ||
                             membership_.former_managers != before.former_managers;
  if (trust_changed) save_membership(step.now);
  apply_role(step, message.role, message.raft_id);
  wanted_trust_ = message.trust_bundle_hash;
  if (has_stale_trust_bundle()) request_certificate(step);
}

void LocalNode::receive_assignments(Step& step, NodeId from, const wire::Assignments& message) {
  if (!follows(from)) return;
  if (!agent_.assign(step.wall, message)) {
    agent_.session_closed();
    return link_.reopen(step.now);
  }
  if (message.session != link_.session()) return;
  const bool has_tasks = message.complete || !message.put.empty() || !message.removed.empty();
  if (!has_tasks) late_ack_bytes_ += wire::encoded_size(message);
  ack_pending_ = ack_pending_ || has_tasks || late_ack_bytes_ > wire::kMaxDelayedAckBytes;
  if (!ack_pending_) acknowledged_assignments_ = message.sequence;
}

void LocalNode::receive_session_check(Step& step, const PeerIdentity& from,
                                      const wire::SessionCheck& message) {
  if (leader_) {
    if (leader_->session_check(step, from.node, from.role, message))
      clone_detector_.record_contact(step.now, from.node);
    return;
  }
  step.send(from.node, {}, wire::SessionState{});
}

void LocalNode::receive_session_state(Step& step, NodeId from, const wire::SessionState& message) {
  if (!follows(from) || link_.session() == 0) return;  // it is already being opened again
  link_.reply_received();
  // After a broken connection, the leader sends nothing until it has an acknowledgement.
  ack_pending_ = ack_pending_ || late_ack_bytes_ > 0;
  if (agent_.is_in_sync(message)) return;
  agent_.session_closed();
  link_.reopen(step.now);
}

}  // namespace es::node
