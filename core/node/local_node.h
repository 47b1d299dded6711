#pragma once
// LocalNode: a complete member of a cluster. It connects the components of a node, and routes
// events to them. A single function processes all events and returns the effects:
//
//     step(event) -> effects
//
// A node is created from the data on its disk. Starting, restarting and recovering are the same
// operation. To create or join a cluster, write the first records (first_manager, joined), then
// create the node.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/node/fencing/clone_arbiter.h"
#include "core/node/fencing/conflict_resolver.h"
#include "core/node/fencing/volume_fencing.h"
#include "core/node/membership/address_election.h"
#include "core/node/membership/certificate_renewer.h"
#include "core/node/membership/peer_authorizer.h"
#include "core/node/membership/peer_discovery.h"
#include "core/node/restore/restore_protocol.h"
#include "core/node/session/session_router.h"

namespace es::node {

class LocalNode {
 public:
  // Returns what must be on disk before the first manager of a new cluster is created. `self` is
  // its node object, with a Raft ID. `advertise` and `listen` are the operator's settings (see
  // wire::Membership). The node starts with self.incarnation, if it is set.
  static ports::Batch first_manager(const Cluster& cluster, const es::Node& self, WallTime wall,
                                    std::string advertise = {}, SocketAddress listen = {},
                                    std::string data_path = {});
  // Returns what must be on disk before the only manager of a cluster that lost its quorum is
  // created: everything on this manager's disk, even entries that may not be committed, with itself
  // as the only manager. The other managers become workers, or must join again. `address`: new
  // address of this node; empty: unchanged. Errors: kCorrupt; kPrecondition if the node is not a
  // manager or never had the tables.
  static Result<ports::Batch> forced_new_cluster(const ports::Loaded& loaded,
                                                 const SocketAddress& address, WallTime wall);
  // Returns what must be on disk before a node that was admitted is created. `incarnation`: from
  // the JoinRequest.
  static ports::Batch joined(const wire::Membership& membership, uint64_t incarnation = 0);
  // Returns the content of a new store for a node whose store is damaged. `membership`: never older
  // than the lost record. Errors: kPrecondition for an only manager.
  static Result<ports::Batch> rejoined(wire::Membership membership);
  // Returns what must be on disk before a fenced board asks the cluster to admit it again. Errors:
  // kCorrupt; kPrecondition if the disk contains no membership.
  static Result<ports::Batch> unfenced(const ports::Loaded& loaded);
  // Returns nothing if the disk contains no cluster. Errors: kCorrupt.
  static Result<std::optional<wire::Membership>> membership_on(const ports::Loaded& loaded);

  // Errors: kCorrupt; kInvalid if the disk contains no membership.
  static Result<std::unique_ptr<LocalNode>> start(
      LocalNodeOptions options, Instant now, WallTime wall, const ports::Loaded& loaded,
      const std::vector<ports::AdoptedContainer>& containers);

  // Pre: event.now never decreases. Execute the effects before the next step. A node that has left
  // announces this by gossip in the steps that follow.
  void step(const Event& event, Effects& out);

  // Returns true if a member may send this message to this node now. Called before the message is
  // read, and again by step(). Only this function decides it (core/identity/authorization.h).
  bool authorize(const PeerIdentity& from, identity::MessageKind kind, Instant now) const {
    return !fence_reason() && authorizer_.authorize(from, kind, now);
  }
  uint64_t refused_messages() const { return authorizer_.refusals(); }

  // Read-only state, for use between steps.
  const wire::Membership& membership() const { return membership_.record(); }
  const NodeDescription& description() const { return options_.description; }
  const state::Tables* tables() const { return manager_.tables(); }
  const Replica* replica() const { return manager_.replica(); }
  const agent::Agent& agent() const { return agent_; }
  const VolumeFencing& fencing() const { return fencing_; }
  const WriteQueue& writes() const { return writes_; }
  const SessionRouter& router() const { return router_; }
  const gossip::Gossip& gossip() const { return gossip_; }
  const PathMonitor& paths() const { return paths_; }
  const AddressElection& address_election() const { return election_; }
  // Why this node's disk accepts no writes; empty if it works.
  std::optional<std::string> disk_error() const { return disk_.error(); }
  // Why this manager is out of service: its disk fails, or its version is too old for the log.
  std::optional<Error> service_error() const { return manager_.service_error(); }
  // Why this board is fenced: another board with the same identity was first. Empty if it is not
  // fenced.
  const std::optional<std::string>& fence_reason() const { return membership_.fence_reason(); }
  uint64_t incarnation() const { return membership_.incarnation(); }
  bool has_session() const { return !fence_reason() && session_.is_open(); }
  // The cluster's list, as a leader has last sent it. Empty before the first session.
  const std::optional<SignedKeyList>& key_list() const { return session_.key_list(); }
  bool leads() const { return manager_.leader() != nullptr; }
  // Number of sessions that have more assignments than fit into their window; 0 if this node does
  // not lead.
  size_t waiting_sessions() const { return leads() ? manager_.leader()->waiting_sessions() : 0; }
  bool has_left() const { return left_; }
  // Returns true after ShutdownChanged, when all containers have stopped, each mirror has had a last
  // pass, and leadership and the floating address were handed over, as far as that is possible. It
  // takes at most a few seconds more than the longest grace period and kLastPassTimeout.
  bool is_shut_down() const;
  std::optional<NodeId> leader() const;
  // Returns true if the cluster has other CA certificates than this node.
  bool has_stale_trust_bundle() const { return renewer_.has_stale_trust_bundle(); }
  std::vector<wire::ManagerAddress> managers() const { return membership().managers; }
  // The node's state according to the leader, as far as this node knows. Without a leader, the
  // state according to this node's gossip.
  NodeState liveness(NodeId node) const;
  // Returns true if the manager takes part in Raft. The leader knows this; other nodes use the
  // manager's liveness.
  bool is_reachable(NodeId manager, Instant now) const;
  // Returns true if this node leads, and `other` has told it that its store accepts no writes.
  bool has_disk_error(NodeId other) const {
    return leads() && manager_.leader()->has_disk_error(other);
  }
  // What the operator should know about the node's liveness; empty: nothing.
  std::string liveness_message(NodeId node) const;

 private:
  LocalNode(LocalNodeOptions options, wire::Membership record, const Starts& starts, Instant now);

  // local_node.cpp: what follows every event
  Instant run_to_completion(Step& step);
  void pump_agent(Step& step);
  void describe(Step& step, NodeDescription description);
  HolderPriority holder_priority() const;
  FollowedService followed_service() const;
  Instant next_deadline(Instant agent_deadline) const;
  void fence_self(Step& step);
  void end_membership(Step& step, std::string reason);
  Instant announce_leave(Step& step);
  std::optional<wire::NodeStatus> status_from_leader(NodeId node) const;

  // local_node_routing.cpp: passes events and messages to the components
  void route(Step& step, const EventBody& body);
  void on(Step& step, const ContainerChanged& event);
  void on(Step& step, const PeerMessage& event);
  void on(Step& step, const UnauthenticatedMessage& event);
  void on(Step& step, const ManagersFound& event);
  void on(Step& step, const PeerLost& event);
  void on(Step& step, const BulkLost& event);
  void on(Step& step, const DiskChecked& event);
  void on(Step& step, const Persisted& event);
  void on(Step& step, const StoreReopened& event);
  void receive(Step& step, const PeerIdentity& from, const SocketAddress& address,
               const Message& message, NodeId relay = {});
  void receive_raft(Step& step, NodeId from, const SocketAddress& address,
                    const raft::Message& message, uint64_t incarnation);
  void receive_register(Step& step, NodeId from, const wire::Register& registration, NodeId relay);
  void receive_leader_hello(Step& step, NodeId from, const LeaderHello& hello);
  void receive_session_info(Step& step, NodeId from, const wire::SessionInfo& info,
                            uint64_t incarnation, NodeId relay);
  void receive_restored(Step& step, const PeerIdentity& from, const wire::ClusterRestored& notice,
                        NodeId relay);
  bool is_trusted_manager(const Step& step, const PeerIdentity& peer) const;
  void receive_survivor_report(NodeId from, const wire::SurvivorReport& report);
  void follow_leader_hint(Step& step, uint64_t term, const wire::ManagerAddress& hint);

  // A component refers only to members above it.
  LocalNodeOptions options_;
  Prng prng_;
  WriteQueue writes_;
  DiskMonitor disk_;
  LocalMembership membership_;
  gossip::Gossip gossip_;
  agent::Agent agent_;
  AgentSession session_;
  Manager manager_;
  CertificateRenewer renewer_;
  PeerAuthorizer authorizer_;
  PathMonitor paths_{gossip_};
  AddressElection election_;
  PeerDiscovery discovery_;
  CloneArbiter arbiter_;
  ConflictResolver resolver_;
  SessionRouter router_{session_, manager_};
  RestoreProtocol restore_{membership_, writes_, agent_, session_, manager_, discovery_};
  VolumeFencing fencing_{membership_, writes_, gossip_, agent_, manager_};
  bool left_ = false;
};

}  // namespace es::node
