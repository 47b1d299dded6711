#pragma once
// LocalNode: a complete member of a cluster. It contains gossip and an agent. A manager also has a
// replica with a desk, and a leader while it leads. A single function processes all events and
// returns the effects:
//
//     step(event) -> effects
//
// A node is created from the data on its disk. Starting, restarting and recovering are the same
// operation. To create or join a cluster, write the first facts (first_manager, joined), then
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
#include "core/node/desk.h"
#include "core/node/doorkeeper.h"
#include "core/node/event.h"
#include "core/node/leader.h"
#include "core/node/leader_link.h"
#include "core/node/replica.h"
#include "core/wire/join.h"

namespace es::node {

// Pause before an unanswered certificate request is repeated.
constexpr Duration kCertificateRetry = seconds(5);

// Pause before a failed disk is checked again. It doubles after each check, up to kMaxReopenPause.
constexpr Duration kReopenPause = milliseconds(500);
constexpr Duration kMaxReopenPause = seconds(4);

constexpr size_t kMaxEarlyRequests = 1'024;

// After this time without a session, no known node answers. The managers may have new addresses, so
// the node asks the LAN. It asks again after a pause that doubles from kMinSeekPause to
// kMaxSeekPause.
constexpr Duration kSeekAfter = seconds(5);
constexpr Duration kMinSeekPause = seconds(10);
constexpr Duration kMaxSeekPause = seconds(30);

// Learned addresses of other nodes are written at most this often.
constexpr Duration kMembershipPause = seconds(10);
// Refused data from other nodes is logged at most this often.
constexpr Duration kRefusalLogPause = seconds(10);

// If a node has no session and has heard from none of its known managers for kForsakenAfter, it
// accepts any manager's certificate: all managers may have been replaced while it was away. Nodes
// that it knows as removed or demoted are not accepted. A certificate that is newer than everything
// that the node knows is accepted after kNewsPatience, even from a demoted node, which must have
// been promoted again.
constexpr Duration kForsakenAfter = seconds(30);
constexpr Duration kNewsPatience = seconds(2);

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
  // its node object, with a raft id. `advertise` and `listen` are the operator's settings (see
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

  // Pre: event.now never decreases. Carry out the effects before the next step. A node that has
  // left says goodbye by gossip in the steps that follow.
  void step(const Event& event, Effects& out);

  // Returns true if a member may send this message to this node now. Called before the message is
  // read, and again by step(). Only this function decides it (core/identity/authorization.h).
  bool may_say(const PeerIdentity& from, identity::MessageKind kind, Instant now) const;
  uint64_t refused_messages() const { return refused_messages_; }

  // For code that answers questions between steps.
  const wire::Membership& membership() const { return membership_; }
  const NodeDescription& description() const { return options_.description; }
  const state::Tables* tables() const { return replica_ ? &replica_->tables() : nullptr; }
  const Replica* replica() const { return replica_.get(); }
  const agent::Agent& agent() const { return agent_; }
  const WriteQueue& writes() const { return writes_; }
  const gossip::Gossip& gossip() const { return gossip_; }
  // Why this node's disk accepts no writes; empty if it works.
  std::optional<std::string> disk_trouble() const;
  // Why this manager is out of service: its disk fails, or its version is too old for the log.
  std::optional<Error> trouble() const;
  // Why this board takes no part in the cluster: another board with the same identity was first.
  // Empty if it takes part.
  const std::optional<std::string>& kept_out() const { return kept_out_; }
  bool leads() const { return leader_ != nullptr; }
  // Number of sessions that have more assignments than may be under way; 0 if this node does not
  // lead.
  size_t waiting_sessions() const { return leader_ ? leader_->waiting_sessions() : 0; }
  bool has_left() const { return left_; }
  std::optional<NodeId> leader() const;
  // The cluster has other authorities than this node.
  bool lacks_trust() const {
    return wanted_trust_ != 0 && wanted_trust_ != options_.description.trust_mark;
  }
  std::vector<wire::ManagerAddress> managers() const { return link_.managers(); }
  // What the leader believes, as far as this node knows. Without a leader, what this node's gossip
  // finds.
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
  void settle(Step& step);
  void pump_replica(Step& step);
  void follow_leadership(Step& step);
  void release_early_requests(Step& step);
  void pump_gossip(Step& step);
  void pump_agent(Step& step);
  void acknowledge_assignments(Step& step);
  Instant next_deadline() const;
  std::optional<wire::NodeBelief> leaders_belief(NodeId node) const;

  // firmware_events.cpp: one for each event
  void on(Step& step, const PeerMessage& event);
  void on(Step& step, const PeerRefused& event);
  void on(Step& step, const StrangerMessage& event);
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

  // firmware_identity.cpp: one board for each identity
  bool let_in(Step& step, NodeId from, const wire::Register& registration);
  void enter_door_term();
  void keep_door(Step& step);
  bool judges(NodeId node) const;
  void tell_kept_out(Step& step, const Doorkeeper::KeptOut& out);
  void receive_identity_question(Step& step, NodeId from, const IdentityQuestion& message);
  void receive_identity_answer(Step& step, NodeId from, const IdentityAnswer& message);
  void receive_duplicate(Step& step, NodeId from, const Duplicate& message);
  bool is_another_board(NodeId from, const Message& message);
  bool is_another_leader(Step& step, NodeId from, const raft::Message& message,
                         uint64_t incarnation);
  void repeat_verdict(Step& step, NodeId from, uint64_t incarnation);
  void copy_is_kept_out(Step& step, uint64_t incarnation);
  void stay_out(Step& step);

  // firmware_namesake.cpp: copies of an only manager
  bool is_only_manager() const;
  bool keeps_to_the_leader(Step& step, NodeId from, const Message& message);
  std::optional<Duration> seniority(Instant now) const;
  void receive_another_start(Step& step, const AnotherStart& message);
  void greet_namesake(Step& step, const SocketAddress& address);
  void hear_namesake(Step& step, const Message& message);
  void compare_with(Step& step, uint64_t incarnation, const IdentityAnswer& answer);

  // firmware_rest.cpp: when Raft needs no heartbeats
  void allow_rest_if_calm();
  static void refuse_rest(Step& step, NodeId from, const SocketAddress& address,
                          const raft::Message& message);
  NodeId followed_leader() const;
  bool hears_all_managers() const;

  // firmware_disk.cpp
  void disk_failed(Step& step, const Error& error);
  void stand_back(Step& step);
  void watch_writes(Step& step);
  void look_at_disk(Step& step);
  Status restart_replica(const ports::Loaded& loaded);

  // firmware_history.cpp: tables that differ from the leader's
  void receive_history_note(NodeId from, const HistoryNote& message, uint64_t incarnation);
  raft::Index compare_histories();
  void begin_anew(Step& step, uint64_t index);

  // firmware_senders.cpp: who a sender is to this node
  identity::Receiver receiver() const;
  identity::Standing standing(const PeerIdentity& from, Instant now) const;
  bool is_news(const PeerIdentity& from) const;
  identity::Sender sender_of(const PeerIdentity& from, Instant now) const;
  bool is_removed(NodeId node) const;
  bool follows(NodeId node) const;
  bool is_forsaken(Instant now, Duration patience) const;
  void turn_away(Step& step, identity::Sender sender, NodeId node);
  bool is_sound(Step& step, NodeId node, const wire::Register& registration);
  static wire::StatusReport tidied(wire::StatusReport report);

  // firmware_messages.cpp: one for each message
  void receive(Step& step, const PeerIdentity& from, const SocketAddress& address,
               const Message& message);
  void receive_raft(Step& step, NodeId from, const SocketAddress& address,
                    const raft::Message& message, uint64_t incarnation);
  void ask_leader(Step& step, NodeId from, const CommandRequest& message);
  void ask_leader(Step& step, NodeId from, const wire::JoinRequest& message);
  bool keep_early(NodeId from, Body body);
  void receive_register(Step& step, NodeId from, const wire::Register& message);
  void receive_session_info(Step& step, NodeId from, const wire::SessionInfo& message,
                            uint64_t incarnation);
  void receive_assignments(Step& step, NodeId from, const wire::Assignments& message);
  void receive_session_check(Step& step, const PeerIdentity& from,
                             const wire::SessionCheck& message);
  void receive_session_state(Step& step, NodeId from, const wire::SessionState& message);
  void receive_certificate_reply(Step& step, NodeId from, const wire::CertificateReply& message);
  void leader_named(Step& step, uint64_t term, const wire::ManagerAddress& leader);
  void send_register(Step& step, const wire::ManagerAddress& to);

  // firmware_addresses.cpp: addresses of the managers and of this node
  void set_managers(Step& step, std::vector<wire::ManagerAddress> managers);
  void use_managers(Step& step, std::vector<wire::ManagerAddress> managers);
  void manager_is_at(Step& step, NodeId node, const SocketAddress& address);
  void gossip_speaks_of(Step& step, const gossip::MemberRecord& record);
  SocketAddress present_address(const wire::ManagerAddress& manager) const;
  void move_to(SocketAddress address);
  void seek_managers(Step& step);

  // firmware_unheard.cpp: nodes that this one knows only from its disk
  void note_unheard(Step& step, const agent::UpdateNetwork& update);
  void ask_unheard(Step& step);
  void meet_leader(Step& step);

  // firmware_membership.cpp: role and membership of this node
  void note_former_managers(const std::vector<wire::ManagerAddress>& managers);
  void set_removed(std::vector<NodeId> removed);
  void certificate_installed(Step& step, const Status& status);
  void ask_for_certificate(Step& step);
  void take_role(Step& step, NodeRole role, uint64_t raft_id);
  void become_manager(Step& step);
  void start_replica(uint64_t raft_id);
  void become_worker(Step& step);
  void write_fresh_membership();
  void save_membership(Instant now);
  void save_starts();
  void forget_removed();
  void end_membership(Step& step, std::string reason);
  Instant say_goodbye(Step& step);
  std::vector<SocketAddress> gossip_seeds() const;

  LocalNodeOptions options_;
  wire::Membership membership_;
  Prng prng_;
  agent::Agent agent_;
  gossip::Gossip gossip_;
  struct Unheard {
    NodeId node;
    SocketAddress address;  // for gossip
  };
  std::vector<Unheard> unheard_;
  Instant unheard_until_ = kNever;
  LeaderLink link_;
  std::vector<wire::NodeBelief> beliefs_;  // from the leader of the session
  std::unique_ptr<Replica> replica_;       // managers only
  Desk desk_;
  std::unique_ptr<Leader> leader_;  // while this node leads
  // Requests that arrived between the election and this leader's first own entry. Other nodes know
  // the leader before it is ready.
  std::deque<std::pair<NodeId, Message>> early_requests_;
  WriteQueue writes_;
  std::optional<std::string> disk_trouble_;  // the disk's last error
  bool outdated_ = false;    // the log contains entries that this version cannot read
  bool disk_hangs_ = false;  // the disk neither finishes nor refuses a write
  Instant reopen_at_ = kNever;
  Duration reopen_pause_ = kReopenPause;
  // Role in the certificate in use. After a power failure, it may differ from the membership's
  // role.
  NodeRole certificate_role_;
  uint64_t wanted_raft_id_ = 0;  // while a certificate for the other role is requested
  Instant certificate_retry_ = kNever;
  uint64_t wanted_trust_ = 0;           // as in SessionInfo
  bool role_wanted_ = false;            // the leader wants another role than the certificate's
  bool certificate_asked_ = false;      // and not answered yet
  std::optional<NodeRole> installing_;  // the role of the certificate that is being installed
  // The last node that a manager named as leader since the leader last sent all managers
  NodeId vouched_for_;
  // When a trusted manager last sent a message
  Instant manager_heard_;
  uint64_t refused_messages_ = 0;
  Instant next_word_logged_{0};
  Instant agent_deadline_ = kNever;
  bool membership_dirty_ = false;  // differs from the disk
  Instant next_membership_{0};
  Instant seek_at_ = kNever;
  Duration seek_pause_ = kMinSeekPause;
  Starts starts_;               // including this one
  const uint64_t incarnation_;  // of this start
  bool starts_saved_ = false;
  Doorkeeper door_;              // managers only
  uint64_t door_term_ = 0;       // raft term in which door_ decides
  uint64_t duplicate_told_ = 0;  // the last copy of this node that the operator was told about
  // The board that first sent messages as leader of the newest term.
  struct LeadersStart {
    uint64_t term = 0;
    NodeId node;
    uint64_t incarnation = 0;
  };
  LeadersStart leaders_start_;
  Instant next_verdict_{0};
  const Instant started_;
  bool owes_ack_ = false;  // assignments arrived that are not acknowledged yet
  uint64_t acknowledged_assignments_ = 0;
  size_t late_ack_bytes_ = 0;  // of those whose acknowledgement goes with the next session check
  uint64_t session_incarnation_ = 0;  // of the leader's process that opened the session; 0: unknown
  // Address of another board with that leader's identity, until the leader was told
  std::optional<SocketAddress> another_start_;
  Instant next_namesake_{0};
  std::optional<std::string> kept_out_;
  std::optional<HistoryNote> leaders_history_;  // to compare once the tables reach its index
  bool left_ = false;
};

}  // namespace es::node
