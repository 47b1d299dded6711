// Which component gets each event and each message.

#include "core/base/overloaded.h"
#include "core/identity/node_validation.h"
#include "core/node/local_node.h"

namespace es::node {

namespace {

template <class... Kinds>
bool is_one_of(const EventBody& body) {
  return (std::holds_alternative<Kinds>(body) || ...);
}

bool is_ignored_when_fenced(const EventBody& body) {
  return is_one_of<PeerMessage, PeerRefused, PeerLost, BulkLost, GossipDatagram, GossipSync,
                   ManagersFound, AddressChanged, CertificateRenewalDue, PathCheckRequested,
                   ShutdownChanged>(body);
}

wire::StatusReport sanitized(wire::StatusReport report) {
  std::erase_if(report.observations, [](wire::TaskObservation& seen) {
    return !identity::sanitize_observation(seen.status);
  });
  if (report.inventory) identity::sanitize_inventory(*report.inventory);
  if (report.images) identity::sanitize_images(report.images->images);
  if (report.devices) identity::sanitize_devices(*report.devices);
  return report;
}

// Returns the handlers of the messages that concern only the session.
auto session_handlers(AgentSession& session, Step& step, const PeerIdentity& from) {
  return Overloaded{
      [&](const wire::Assignments& body) { session.receive(step, from.node, body); },
      [&](const wire::SessionState& body) {
        // A leader that has become a worker can end the session, but cannot keep it open.
        session.receive(step, from.node,
                        from.role == NodeRole::kManager ? body : wire::SessionState{});
      },
  };
}

// Returns the handlers of the events that concern only the agent.
auto agent_handlers(agent::Agent& agent, const Step& step) {
  return Overloaded{
      [&](const TaskPreparing& event) { agent.preparing(step.now, event.task, event.text); },
      [&](const TaskPrepared& event) { agent.prepared(step.wall, event.task, event.outcome); },
      [&](const ContainerProbed& event) {
        agent.probed(step.now, step.wall, event.task, event.probe);
      },
      [&](const VolumesChanged& event) { agent.set_volumes(event.volumes); },
      [&](const MirrorsChanged& event) { agent.volumes().set_mirrors(step.now, event.mirrors); },
      [&](const PassChanged& event) { agent.pass_changed(step.now, event.mirror, event.result); },
      [&](const PassFound& event) { agent.volumes().set_findings(event.report); },
      [&](const DiskRoomChanged& event) { agent.volumes().set_disk_low(event.is_low); },
      [&](const PathsScanned& event) { agent.set_paths(step.now, event.paths); },
      [&](const ImagesChanged& event) { agent.set_images(event.images); },
      [&](const DevicesScanned& event) { agent.set_devices(event.scan); },
      [&](const ImageCopied& event) { agent.image_copied(step.now, event.status); },
      [&](const RestartRequested& event) { agent.request_restart(event.task); },
      [&](const EvictionRequested& event) {
        agent.evict(event.task, event.reason, event.is_for_memory);
      },
  };
}

wire::SurvivorReport sanitized(wire::SurvivorReport report) {
  std::erase_if(report.tasks, [](Task& task) {
    return !identity::sanitize_observation(task.status) || is_terminal(task.status.state);
  });
  identity::sanitize_inventory(report.inventory);
  report.directories.resize(std::min(report.directories.size(), kMaxHostPaths));
  for (wire::DirectoryRecord& one : report.directories)
    one.users.resize(std::min(one.users.size(), kMaxCopyUsers));
  return report;
}

void answer_challenge(Step& step, NodeId from, const IdentityChallenge& challenge) {
  step.send_on_all_connections(from, {}, IdentityReply{challenge.nonce, step.incarnation, {}, 0});
}

void receive_reboot(Step& step, const BootReport& boot, const RebootOrder& order) {
  if (order.boot_id == boot.id) step.out.add(RebootBoard{order.reboot});
}

}  // namespace

void LocalNode::route(Step& step, const EventBody& body) {
  if (fence_reason() && is_ignored_when_fenced(body)) return;
  Leader* const leading = manager_.leader();
  const auto& followed = session_.link().leader();
  std::visit(
      Overloaded{
          agent_handlers(agent_, step),
          [&](const PeerRefused& event) { authorizer_.refuse(step, event.from); },
          [&](const GossipDatagram& event) {
            fencing_.heard_other_node(step.now);
            gossip_.receive(step.now, event.from, event.bytes);
          },
          [&](const GossipSync& event) { gossip_.receive_sync(step.now, event.bytes); },
          [&](const AddressChanged& event) { discovery_.own_address_changed(step, event.address); },
          [&](const DescriptionChanged& event) { describe(step, event.description); },
          [&](const HostNetworkChanged&) { paths_.host_changed(step.now); },
          [&](const TunnelUsed&) { paths_.check_in_use(step.now, {}); },
          [&](const PathCheckRequested&) { paths_.begin_check(step.now, session_.is_open()); },
          [&](const PathsProbed& event) { paths_.probed(step, event.paths); },
          [&](const LanChanged& event) { election_.lan_changed(step, event.link); },
          [&](const ArpReceived& event) {
            election_.receive(step, event.packet, event.is_from_gateway);
          },
          [&](const LinkChanged& event) { manager_.link_changed(step.now, event.has_link); },
          [&](const ShutdownChanged& event) {
            const bool is_requested = event.is_requested;
            if (is_requested == agent_.is_shutting_down()) return;
            agent_.set_shutting_down(step.now, is_requested);
            manager_.set_shutting_down(step.now, is_requested);
            session_.correct_registration(
                step, is_requested ? "this node shuts down" : "this node stays on");
          },
          [&](const DaemonStopping&) { fencing_.daemon_stops(); },
          [&](const LeaseWaived& event) { fencing_.waive_lease(event.volume); },
          [&](const ClientCommand& event) { manager_.submit(step, event); },
          [&](const ClientRead& event) { manager_.submit(step, event); },
          [&](const CommandUnsent& event) {
            manager_.forwarder().command_unsent(step.now, event.request);
          },
          [&](const AssignmentsUnsent& event) {
            if (leading) leading->assignments_unsent(event.node);
          },
          [&](const CertificateSigned& event) {
            if (leading) leading->certificate_signed(step, event);
          },
          [&](const SecretDrawn& event) {
            if (leading) leading->secret_drawn(step.now, event.secret);
          },
          [&](const CertificateRenewalDue&) { renewer_.renew(step.now); },
          [&](const SigningRequestMade& event) {
            if (followed) renewer_.send_request(step, *followed, event.signing_request);
          },
          [&](const CertificateInstalled& event) {
            if (const auto change = renewer_.installed(step, event.status))
              manager_.set_role(step, change->role, change->raft_id);
          },
          [&](const LeaveRequested&) {
            if (followed) step.send(*followed, Leaving{});  // a fenced node has no leader
            end_membership(step, "it left the cluster");
          },
          // run_to_completion() does everything else that depends on time.
          [&](const Tick&) { renewer_.tick(step); },
          [&](const auto& event) { on(step, event); },
      },
      body);
}

void LocalNode::on(Step& step, const ContainerChanged& event) {
  agent_.container_event(step.wall, event.task, event.event);
  paths_.container_changed(step.now);
}

void LocalNode::on(Step& step, const PeerMessage& event) {
  const NodeId from = event.from.node;
  const Message& message = event.message;
  if (!authorize(event.from, kind_of(message.body), step.now))
    return authorizer_.refuse(step, event.from);
  if (from == step.self) {
    if (resolver_.receive_from_clone(step, message)) fence_self(step);
    return;
  }
  if (!resolver_.check_leader_incarnation(step, from, message) ||
      arbiter_.reject_if_from_clone(step, from, message))
    return authorizer_.count_refusal();
  authorizer_.record_contact(step.now, event.from);
  const auto* registration = std::get_if<wire::Register>(&message.body);
  if (registration != nullptr && !authorizer_.validate(step, from, *registration)) return;
  if (const auto* report = std::get_if<wire::StatusReport>(&message.body))
    return receive(step, event.from, event.address, {sanitized(*report), message.incarnation});
  receive(step, event.from, event.address, message, event.relay);
}

void LocalNode::on(Step& step, const UnauthenticatedMessage& event) {
  const auto* request = std::get_if<wire::JoinRequest>(&event.message.body);
  if (request == nullptr) return authorizer_.count_refusal();
  manager_.submit(step, event, *request);
}

void LocalNode::on(Step& step, const ManagersFound& event) {
  discovery_.managers_found(step, event.managers);
  restore_.managers_found(step, event.managers);
}

void LocalNode::on(Step& step, const PeerLost& event) {
  router_.peer_lost(step, event.node);
  if (leads() && event.is_stalled) manager_.leader()->peer_stalled(event.node);
  // A relayed session does not depend on the direct connection.
  if (session_.is_open() && !router_.relay_to(event.node).empty()) return;
  arbiter_.detector().peer_lost(event.node);
  if (replica()) manager_.replica()->peer_lost(event.node);
  session_.peer_lost(step, event.node, "the connection broke");
}

void LocalNode::on(Step& step, const BulkLost& event) {
  if (replica()) manager_.replica()->bulk_lost(event.node);
  if (leads()) manager_.leader()->bulk_lost(step, event.node);
  session_.bulk_lost(step.now, event.node);
  for (const NodeId behind : router_.nodes_behind(event.node)) {
    if (leads()) manager_.leader()->bulk_lost(step, behind);
    session_.bulk_lost(step.now, behind);
  }
}

void LocalNode::on(Step& step, const DiskChecked& event) {
  disk_.checked(step.now, event.completed_writes);
  if (!manager_.is_running() || !disk_.is_busy(step.now)) return;
  for (const wire::ManagerAddress& manager : membership().managers) step.send(manager, DiskBusy{});
}

void LocalNode::on(Step& step, const Persisted& event) {
  const bool had_failed = disk_.has_failed();
  for (const WriteQueue::Completion& done : disk_.write_done(step, event.id, event.status)) {
    for (const uint64_t raft_batch : done.raft_batches) {
      if (manager_.is_running()) manager_.replica()->write_done(raft_batch, done.status);
    }
  }
  if (disk_.has_failed() && !had_failed) manager_.disk_failed(step);
}

void LocalNode::on(Step& step, const StoreReopened& event) {
  if (!disk_.has_failed()) return;
  disk_.reopened(step,
                 event.loaded.ok() ? manager_.start(*event.loaded) : Status(event.loaded.error()));
}

// The sender was already authorized.
void LocalNode::receive(Step& step, const PeerIdentity& from, const SocketAddress& address,
                        const Message& message, NodeId relay) {
  const NodeId sender = from.node;
  const uint64_t incarnation = message.incarnation;
  Leader* const leading = manager_.leader();
  const bool is_followed = session_.link().follows(sender);
  if (sender != membership().node) fencing_.heard_other_node(step.now);
  const auto record_contact = [&] { arbiter_.detector().record_contact(step.now, sender); };
  std::visit(
      Overloaded{
          [&](const raft::Message& body) {
            receive_raft(step, sender, address, body, incarnation);
          },
          [&](const wire::JoinRequest& body) { manager_.pass_to_leader(step, sender, body); },
          [&](const CommandRequest& body) { manager_.pass_to_leader(step, sender, body); },
          [&](const wire::JoinReply& body) { manager_.forwarder().join_reply(step, sender, body); },
          [&](const CommandReply& body) { manager_.forwarder().command_reply(step, sender, body); },
          [&](const StateHashCheck& body) {
            // Another board with the same identity may lead elsewhere.
            if (arbiter_.is_leading_board(sender, incarnation, body.term)) manager_.receive(body);
          },
          [&](const wire::Register& body) { receive_register(step, sender, body, relay); },
          [&](const wire::CertificateRequest& body) {
            if (leading) leading->certificate_request(step, sender, body);
          },
          [&](const wire::StatusReport& body) {
            if (leading && leading->report(step, sender, body)) record_contact();
          },
          [&](const wire::AssignmentsAck& body) {
            if (leading && leading->assignments_acknowledged(step, sender, body)) record_contact();
          },
          [&](const wire::SessionCheck& body) {
            if (!leading) return step.send(sender, {}, wire::SessionState{});
            if (leading->session_check(step, sender, from.role, body)) record_contact();
          },
          [&](const Leaving& body) {
            if (leading) leading->leaving(sender, body);
          },
          [&](const wire::SessionInfo& body) {
            receive_session_info(step, sender, body, incarnation, relay);
          },
          session_handlers(session_, step, from),
          [&](const wire::StatusAck& body) {
            if (is_followed) agent_.acknowledged(body);
          },
          [&](const wire::CertificateReply& body) {
            if (is_followed) renewer_.receive(step, body);
          },
          [&](const LeaderHello& body) { receive_leader_hello(step, sender, body); },
          [&](const NotLeader& body) {
            router_.leader_named(step, sender, body.leader.node);
            follow_leader_hint(step, body.term, body.leader);
          },
          [&](const wire::ClusterRestored& body) { receive_restored(step, from, body, relay); },
          [&](const wire::SurvivorReport& body) { receive_survivor_report(sender, body); },
          [&](const DiskBusy&) { manager_.forwarder().disk_busy(step.now); },
          [&](const wire::OwnershipQuery& body) { fencing_.receive(step, sender, body); },
          [&](const wire::OwnershipReply& body) {
            fencing_.receive(step, sender, body, is_trusted_manager(step, from));
          },
          [&](const RebootOrder& body) { receive_reboot(step, options_.description.boot, body); },
          [&](const Removed&) { end_membership(step, "it was removed from the cluster"); },
          [&](const IdentityChallenge& body) { answer_challenge(step, sender, body); },
          [&](const IdentityReply& body) { arbiter_.receive(step, sender, body); },
          [&](const IdentityConflict& body) { resolver_.receive(step, body); },
          [&](const FenceClone& body) {
            if (resolver_.receive(step, body)) fence_self(step);
          },
      },
      message.body);
}

void LocalNode::receive_leader_hello(Step& step, NodeId from, const LeaderHello& hello) {
  if (hello.leader.node != from) return;
  discovery_.set_manager_address(step.now, from, hello.leader.address);
  follow_leader_hint(step, hello.term, hello.leader);
}

void LocalNode::receive_raft(Step& step, NodeId from, const SocketAddress& address,
                             const raft::Message& message, uint64_t incarnation) {
  if (!arbiter_.detect_cloned_leader(step, from, message, incarnation))
    manager_.receive(step, from, address, message);
  // Without a session, ask the leader of the group: the managers that this node knows may have been
  // demoted while it was away.
  if (replica() && replica()->raft().leader() == message.from && !session_.is_open())
    follow_leader_hint(step, replica()->raft().term(), {from, message.from, address});
}

// A manager that this node trusts has named the leader. So that node is a manager, too, even if it
// was promoted while this node was away.
void LocalNode::follow_leader_hint(Step& step, uint64_t term, const wire::ManagerAddress& hint) {
  if (hint.node.empty()) return;
  authorizer_.set_hinted_leader(hint.node);
  session_.follow_hint(step, term, discovery_.locate(hint));
}

void LocalNode::receive_restored(Step& step, const PeerIdentity& from,
                                 const wire::ClusterRestored& notice, NodeId relay) {
  const WallTime known = membership().restored_at;
  restore_.receive(step, from.node, notice, is_trusted_manager(step, from), relay);
  if (membership().restored_at != known) agent_.cluster_restored(step.now);
}

bool LocalNode::is_trusted_manager(const Step& step, const PeerIdentity& peer) const {
  return peer.node == step.self || authorize(peer, identity::MessageKind::kLeaderHello, step.now);
}

void LocalNode::receive_survivor_report(NodeId from, const wire::SurvivorReport& report) {
  if (leads()) manager_.leader()->survivor_report(from, sanitized(report));
}

void LocalNode::receive_register(Step& step, NodeId from, const wire::Register& registration,
                                 NodeId relay) {
  const bool is_admitted = arbiter_.admit(step, from, registration);
  if (!leads()) return step.send(from, registration.address, manager_.leader_hint());
  router_.registered(from, relay, is_admitted);
  if (is_admitted) manager_.leader()->register_node(step, from, registration);
}

void LocalNode::receive_session_info(Step& step, NodeId from, const wire::SessionInfo& info,
                                     uint64_t incarnation, NodeId relay) {
  const AgentSession::InfoResult result = session_.receive(step, from, info);
  if (result == AgentSession::InfoResult::kIgnored) return;
  if (result == AgentSession::InfoResult::kOpened) {
    resolver_.session_opened(incarnation);
    router_.session_opened(step, from, relay);
  }
  if (!info.managers.empty()) authorizer_.set_hinted_leader({});
  discovery_.update(step, info);
  // The other board with this identity may have voted with that ID. The next registration asks for a new one.
  if (membership().lost_raft_id == wire::kAnyRaftId) {
    membership_.set_lost_raft_id(step.now, info.raft_id);
    if (info.raft_id != 0) return session_.reopen(step, "this node needs a new Raft ID");
  }
  // This node was demoted and promoted while it was away. Raft has dropped its old ID and waits for
  // the new one. IDs only increase, so a late message from an earlier leader cannot undo this.
  if (info.role == NodeRole::kManager && replica() && info.raft_id > membership().raft_id)
    manager_.set_role(step, info.role, info.raft_id);
  renewer_.update(step, info);
}

}  // namespace es::node
