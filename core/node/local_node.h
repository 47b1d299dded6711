#pragma once
// LocalNode: a complete member of a cluster. It contains gossip and an agent. A manager also has a
// replica with a request forwarder, and a leader while it leads. A single function processes all
// events and returns the effects:
//
//     step(event) -> effects
//
// A node is created from the data on its disk. Starting, restarting and recovering are the same
// operation. To create or join a cluster, write the first records (first_manager, joined), then
// create the node.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/agent.h"
#include "core/gossip/gossip.h"
#include "core/identity/authorization.h"
#include "core/node/fencing/clone_detector.h"
#include "core/node/event.h"
#include "core/node/leader/leader.h"
#include "core/node/session/leader_link.h"
#include "core/node/manager/replica.h"
#include "core/node/manager/request_forwarder.h"
#include "core/wire/join.h"

namespace es::node {

// Interval at which a certificate request without a reply is repeated. Must not be below
// kCertificateInterval, or retries would exhaust the leader's rate limit.
constexpr Duration kCertificateRetryInterval = seconds(5);

// Backoff before a failed disk is checked again. It doubles after each check, which reads the whole
// store. The maximum bounds how long a manager stays out of service after its disk works again.
constexpr Duration kMinReopenBackoff = milliseconds(500);
constexpr Duration kMaxReopenBackoff = seconds(4);

// Limit for requests that wait until an elected leader is ready. Must not exceed
// kMaxQueuedCommands, because all of them enter that queue at once.
constexpr size_t kMaxEarlyRequests = 1'024;

// After this time without a session, the managers may have new addresses, so the node searches the
// LAN. Must exceed an election and a registration, so that a failover causes no search. It searches
// again with a backoff that doubles from kMinDiscoveryBackoff to kMaxDiscoveryBackoff.
constexpr Duration kDiscoveryDelay = seconds(5);
constexpr Duration kMinDiscoveryBackoff = seconds(10);
constexpr Duration kMaxDiscoveryBackoff = seconds(30);

// Learned addresses of other nodes are written at most this often, to limit wear. Discovery
// replaces addresses that a power cut loses.
constexpr Duration kMembershipSaveInterval = seconds(10);
// Refused data from other nodes is logged at most this often, so that a peer cannot flood the log.
constexpr Duration kRefusalLogInterval = seconds(10);

// A node is isolated if it has no session, and no message from a known manager for
// kIsolationTimeout. It then accepts any manager's certificate: all managers may have been replaced
// while it was away. Nodes that it knows as removed or demoted are not accepted. A certificate that
// is newer than everything that the node knows is accepted after kNewCertificateIsolationTimeout,
// even from a demoted node, which must have been promoted again. Both must exceed an election, so
// that a failover does not widen trust (docs/decisions/0005).
constexpr Duration kIsolationTimeout = seconds(30);
constexpr Duration kNewCertificateIsolationTimeout = seconds(2);

struct LocalNodeOptions {
  NodeDescription description;
  SocketAddress address;        // of the control port, as other nodes reach it
  uint16_t gossip_port = 7946;  // the same on every node
  uint64_t seed = 0;            // a new random value from the operating system at each start
  // Role in the certificate in use; empty: the role on the disk
  std::optional<NodeRole> certificate_role;
  ReplicaBounds bounds;
};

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
  bool authorize(const PeerIdentity& from, identity::MessageKind kind, Instant now) const;
  uint64_t refused_messages() const { return refused_messages_; }

  // Read-only state, for use between steps.
  const wire::Membership& membership() const { return membership_; }
  const NodeDescription& description() const { return options_.description; }
  const state::Tables* tables() const { return replica_ ? &replica_->tables() : nullptr; }
  const Replica* replica() const { return replica_.get(); }
  const agent::Agent& agent() const { return agent_; }
  const WriteQueue& writes() const { return writes_; }
  const gossip::Gossip& gossip() const { return gossip_; }
  // Why this node's disk accepts no writes; empty if it works.
  std::optional<std::string> disk_error() const;
  // Why this manager is out of service: its disk fails, or its version is too old for the log.
  std::optional<Error> service_error() const;
  // Why this board is fenced: another board with the same identity was first. Empty if it is not
  // fenced.
  const std::optional<std::string>& fence_reason() const { return fence_reason_; }
  bool leads() const { return leader_ != nullptr; }
  // Number of sessions that have more assignments than fit into their window; 0 if this node does
  // not lead.
  size_t waiting_sessions() const { return leader_ ? leader_->waiting_sessions() : 0; }
  bool has_left() const { return left_; }
  std::optional<NodeId> leader() const;
  // Returns true if the cluster has other CA certificates than this node.
  bool has_stale_trust_bundle() const {
    return wanted_trust_ != 0 && wanted_trust_ != options_.description.trust_bundle_hash;
  }
  std::vector<wire::ManagerAddress> managers() const { return link_.managers(); }
  // The node's state according to the leader, as far as this node knows. Without a leader, the
  // state according to this node's gossip.
  NodeState liveness(NodeId node) const;
  // Returns true if the manager takes part in Raft. The leader knows this; other nodes use the
  // manager's liveness.
  bool is_reachable(NodeId manager, Instant now) const;
  // What the operator should know about the node's liveness; empty: nothing.
  std::string liveness_message(NodeId node) const;

 private:
  // What the store contains about the starts of this node.
  struct Starts {
    uint64_t count = 0;
    // Incarnation of the first start. The tables contain it from the beginning, so that the first
    // registration does not change objects that a client has just read. 0: draw one.
    uint64_t first_incarnation = 0;

    static constexpr auto fields() {
      return field_list(field(1, "Count", &Starts::count),
                        field(2, "FirstIncarnation", &Starts::first_incarnation));
    }
  };
  static Result<Starts> starts_on(const ports::Loaded& loaded);

  LocalNode(LocalNodeOptions options, wire::Membership membership, const Starts& earlier,
            Instant now);

  // local_node.cpp
  void run_to_completion(Step& step);
  void pump_replica(Step& step);
  void update_leader(Step& step);
  void release_early_requests(Step& step);
  void pump_gossip(Step& step);
  void pump_agent(Step& step);
  void acknowledge_assignments(Step& step);
  Instant next_deadline() const;
  std::optional<wire::NodeStatus> status_from_leader(NodeId node) const;

  // local_node_events.cpp: one for each event
  void on(Step& step, const PeerMessage& event);
  void on(Step& step, const PeerRefused& event);
  void on(Step& step, const UnauthenticatedMessage& event);
  void on(Step& step, const PeerLost& event);
  void on(Step& step, const BulkLost& event);
  void on(Step& step, const AssignmentsUnsent& event);
  void on(Step& step, const CommandUnsent& event);
  void on(Step& step, const GossipDatagram& event);
  void on(Step& step, const GossipSync& event);
  void on(Step& step, const Persisted& event);
  void on(Step& step, const TaskPrepared& event);
  void on(Step& step, const ContainerChanged& event);
  void on(Step& step, const ContainerProbed& event);
  void on(Step& step, const ClientCommand& event);
  void on(Step& step, const ClientRead& event);
  void on(Step& step, const CertificateSigned& event);
  void on(Step& step, const SigningRequestMade& event);
  void on(Step& step, const CertificateRenewalDue& event);
  void on(Step& step, const DescriptionChanged& event);
  void on(Step& step, const LeaveRequested& event);
  void on(Step& step, const Tick& event);
  void on(Step& step, const StoreReopened& event);
  void on(Step& step, const ManagersFound& event);
  void on(Step& step, const AddressChanged& event);
  void on(Step& step, const SecretDrawn& event);
  void on(Step& step, const CertificateInstalled& event);

  // local_node_fencing.cpp: admits one board for each identity
  bool admit_registration(Step& step, NodeId from, const wire::Register& registration);
  void sync_clone_detector_term();
  void tick_clone_detector(Step& step);
  bool arbitrates(NodeId node) const;
  void announce_fencing(Step& step, const CloneDetector::Fenced& clone);
  void receive_identity_challenge(Step& step, NodeId from, const IdentityChallenge& message);
  void receive_identity_reply(Step& step, NodeId from, const IdentityReply& message);
  void receive_fence_clone(Step& step, NodeId from, const FenceClone& message);
  bool is_from_clone(NodeId from, const Message& message);
  bool detect_cloned_leader(Step& step, NodeId from, const raft::Message& message,
                            uint64_t incarnation);
  void resend_fence(Step& step, NodeId from, uint64_t incarnation);
  void log_clone_fenced(Step& step, uint64_t incarnation);
  void fence_self(Step& step);

  // local_node_identity_conflict.cpp: clones of an only manager
  bool is_only_manager() const;
  bool check_leader_incarnation(Step& step, NodeId from, const Message& message);
  std::optional<Duration> seniority(Instant now) const;
  void receive_identity_conflict(Step& step, const IdentityConflict& message);
  void send_age_to_clone(Step& step, const SocketAddress& address);
  void receive_from_clone(Step& step, const Message& message);
  void resolve_conflict(Step& step, uint64_t incarnation, const IdentityReply& reply);

  // local_node_quiescence.cpp: when Raft needs no heartbeats
  void update_quiescence();
  static void refuse_quiescence(Step& step, NodeId from, const SocketAddress& address,
                                const raft::Message& message);
  NodeId followed_leader() const;
  bool all_managers_healthy() const;

  // local_node_disk.cpp
  void disk_failed(Step& step, const Error& error);
  void halt_outdated(Step& step);
  void detect_disk_hang(Step& step);
  void reopen_store_if_due(Step& step);
  Status restart_replica(const ports::Loaded& loaded);

  // local_node_state_hash.cpp: tables that differ from the leader's
  void receive_state_hash_check(NodeId from, const StateHashCheck& message, uint64_t incarnation);
  raft::Index compare_state_hashes();
  void resync_from_leader(Step& step, uint64_t index);

  // local_node_authorization.cpp: the role of a sender, and what it may send
  identity::Receiver receiver() const;
  identity::PeerRole peer_role(const PeerIdentity& from, Instant now) const;
  bool has_new_certificate(const PeerIdentity& from) const;
  identity::Sender sender_of(const PeerIdentity& from, Instant now) const;
  bool is_removed(NodeId node) const;
  bool follows(NodeId node) const;
  bool is_isolated(Instant now, Duration timeout) const;
  void refuse_message(Step& step, identity::Sender sender, NodeId node);
  bool validate_registration(Step& step, NodeId node, const wire::Register& registration);
  static wire::StatusReport sanitized(wire::StatusReport report);

  // local_node_messages.cpp: one for each message
  void receive(Step& step, const PeerIdentity& from, const SocketAddress& address,
               const Message& message);
  void receive_raft(Step& step, NodeId from, const SocketAddress& address,
                    const raft::Message& message, uint64_t incarnation);
  void pass_to_leader(Step& step, NodeId from, const CommandRequest& message);
  void pass_to_leader(Step& step, NodeId from, const wire::JoinRequest& message);
  bool queue_early_request(NodeId from, Body body);
  void receive_register(Step& step, NodeId from, const wire::Register& message);
  void receive_session_info(Step& step, NodeId from, const wire::SessionInfo& message,
                            uint64_t incarnation);
  void receive_assignments(Step& step, NodeId from, const wire::Assignments& message);
  void receive_session_check(Step& step, const PeerIdentity& from,
                             const wire::SessionCheck& message);
  void receive_session_state(Step& step, NodeId from, const wire::SessionState& message);
  void receive_certificate_reply(Step& step, NodeId from, const wire::CertificateReply& message);
  void follow_leader_hint(Step& step, uint64_t term, const wire::ManagerAddress& leader);
  void send_register(Step& step, const wire::ManagerAddress& to);

  // local_node_addresses.cpp: addresses of the managers and of this node
  void set_managers(Step& step, std::vector<wire::ManagerAddress> managers);
  void use_managers(Step& step, std::vector<wire::ManagerAddress> managers);
  void set_manager_address(Step& step, NodeId node, const SocketAddress& address);
  void update_address_from_gossip(Step& step, const gossip::MemberRecord& record);
  SocketAddress current_address(const wire::ManagerAddress& manager) const;
  void set_own_address(SocketAddress address);
  void discover_managers(Step& step);

  // local_node_unconfirmed_peers.cpp: nodes that this one knows only from its disk
  void add_unconfirmed_peers(Step& step, const agent::UpdateNetwork& update);
  void contact_unconfirmed_peers(Step& step);
  void add_leader_to_gossip(Step& step);

  // local_node_membership.cpp: role and membership of this node
  void update_former_managers(const std::vector<wire::ManagerAddress>& managers);
  void set_removed(std::vector<NodeId> removed);
  void certificate_installed(Step& step, const Status& status);
  void request_certificate(Step& step);
  void apply_role(Step& step, NodeRole role, uint64_t raft_id);
  void become_manager(Step& step);
  void start_replica(uint64_t raft_id);
  void become_worker(Step& step);
  void write_fresh_membership();
  void save_membership(Instant now);
  void save_starts();
  void forget_removed();
  void end_membership(Step& step, std::string reason);
  Instant announce_leave(Step& step);
  std::vector<SocketAddress> gossip_seeds() const;

  LocalNodeOptions options_;
  wire::Membership membership_;
  Prng prng_;
  agent::Agent agent_;
  gossip::Gossip gossip_;
  struct UnconfirmedPeer {
    NodeId node;
    SocketAddress address;  // for gossip
  };
  std::vector<UnconfirmedPeer> unconfirmed_peers_;
  Instant unconfirmed_until_ = kNever;
  LeaderLink link_;
  std::vector<wire::NodeStatus> node_statuses_;  // from the leader of the session
  std::unique_ptr<Replica> replica_;             // managers only
  RequestForwarder forwarder_;
  std::unique_ptr<Leader> leader_;  // while this node leads
  // Requests that arrived between the election and this leader's first own entry. Other nodes know
  // the leader before it is ready.
  std::deque<std::pair<NodeId, Message>> early_requests_;
  WriteQueue writes_;
  std::optional<std::string> disk_error_;  // the disk's last error
  bool outdated_ = false;                  // the log contains entries that this version cannot read
  bool disk_hangs_ = false;                // the disk neither finishes nor refuses a write
  Instant reopen_at_ = kNever;
  Duration reopen_backoff_ = kMinReopenBackoff;
  // Role in the certificate in use. After a power failure, it may differ from the membership's
  // role.
  NodeRole certificate_role_;
  uint64_t wanted_raft_id_ = 0;  // while a certificate for the other role is requested
  Instant certificate_retry_ = kNever;
  uint64_t wanted_trust_ = 0;           // as in SessionInfo
  bool role_wanted_ = false;            // the leader wants another role than the certificate's
  bool certificate_requested_ = false;  // and no reply has arrived yet
  std::optional<NodeRole> installing_;  // the role of the certificate that is being installed
  // The last node that a manager named as leader since the leader last sent all managers
  NodeId hinted_leader_;
  // When a trusted manager last sent a message
  Instant last_manager_contact_;
  uint64_t refused_messages_ = 0;
  Instant next_refusal_log_{0};
  Instant agent_deadline_ = kNever;
  bool membership_dirty_ = false;  // differs from the disk
  Instant next_membership_{0};
  Instant discover_at_ = kNever;
  Duration discovery_backoff_ = kMinDiscoveryBackoff;
  Starts starts_;               // including this one
  const uint64_t incarnation_;  // of this start
  bool starts_saved_ = false;
  CloneDetector clone_detector_;      // managers only
  uint64_t clone_detector_term_ = 0;  // Raft term in which clone_detector_ decides
  uint64_t logged_clone_ = 0;         // the last clone of this node that was logged
  // The board that first sent messages as leader of the newest term.
  struct LeaderIncarnation {
    uint64_t term = 0;
    NodeId node;
    uint64_t incarnation = 0;
  };
  LeaderIncarnation leader_incarnation_;
  Instant next_fence_resend_{0};
  const Instant started_at_;
  bool ack_pending_ = false;  // assignments arrived that are not acknowledged yet
  uint64_t acknowledged_assignments_ = 0;
  size_t late_ack_bytes_ = 0;  // of those whose acknowledgement goes with the next session check
  uint64_t session_incarnation_ = 0;  // of the leader's process that opened the session; 0: unknown
  // Address of another board with that leader's identity, until the leader was told
  std::optional<SocketAddress> leader_clone_address_;
  Instant next_conflict_message_{0};
  std::optional<std::string> fence_reason_;
  std::optional<StateHashCheck> leader_state_hash_;  // to compare once the tables reach its index
  bool left_ = false;
};

}  // namespace es::node
