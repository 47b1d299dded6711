#pragma once
// Leader: the work that only the leading manager does. It is created when all entries of earlier
// terms have been applied, and destroyed when the term ends. Everything it knows that is not in the
// tables is lost then.
//
// Only the leader proposes entries, one batch at a time. While a batch is being written, requests
// and reports queue up for the next one (group commit). Each batch uses one Draft, and works in a
// fixed order: observations, joins, commands, then the control loop and the scheduler. So a
// `service create`, its tasks and their nodes need only one entry and one sync, and proposals can
// never have conflicting versions.
//
// The leader replies only when the result is true for the whole cluster. Writes get their reply
// when their part of the batch is applied. Other results (errors, or nothing to do) are sent when a
// quorum has confirmed that this node was still the leader. If a part is refused, its requests get
// the refusal, or go into the next batch if no client would repeat them.

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "core/agent/agent.h"
#include "core/allocator/allocator.h"
#include "core/base/rate_limiter.h"
#include "core/dispatcher/dispatcher.h"
#include "core/identity/join_gate.h"
#include "core/node/event.h"
#include "core/node/leader/batch.h"
#include "core/node/leader/gossip_keys.h"
#include "core/node/leader/node_liveness.h"
#include "core/node/manager/replica.h"
#include "core/node/step.h"
#include "core/orchestrator/control_loop.h"
#include "core/scheduler/scheduler.h"

namespace es::node {

// Backoff between two hellos to a node without a session. The minimum must stay below
// kHelloGracePeriod, so that a node gets a second hello before it is down. The maximum can be long,
// because a node that returns registers by itself.
constexpr Duration kMinHelloBackoff = seconds(2);
constexpr Duration kMaxHelloBackoff = seconds(60);

// Minimum interval between two StateHashChecks to the other managers. It bounds both their traffic
// and the time for which divergence goes unnoticed.
constexpr Duration kStateHashInterval = seconds(1);

// Limits for the memory of queued commands, equal to those of one RequestForwarder. Further
// commands fail with leader_is_busy().
constexpr size_t kMaxQueuedCommands = 1'024;
constexpr size_t kMaxQueuedCommandBytes = 32u << 20;
inline Error leader_is_busy() {
  return {Errc::kLimit, "The leader is handling too many requests. Try again in a moment."};
}
// Limit for pending signatures, and for registrations of unknown nodes. Senders retry.
constexpr size_t kMaxQueuedJoins = 256;
// Limits for the commands of one batch, which bound the time of one step. The others go into the
// next one.
constexpr size_t kMaxCommandsPerBatch = 64;
constexpr size_t kMaxCommandBytesPerBatch = state::kMaxChangeBytes;

// Delay after a refused change. This should never happen, but a change that would be refused again
// must not fill the disk.
constexpr Duration kRefusalDelay = milliseconds(500);

// A Raft peer counts as active for this long after its last reply. Two election timeouts: unless it
// is quiescent, Raft checks once in each, and a reply may be in flight.
constexpr Duration kPeerActivityTimeout = kRaftTickInterval * (2 * kElectionTicks);

// Limit for each text in an agent's report of a task. Longer texts are truncated. Must not be below
// identity::kMaxStatusBytes, which applies first.
constexpr size_t kMaxObservedTextBytes = 4'096;

// Limits for expensive work that a node can cause with its messages: signatures, which block the
// loop for a moment, and writes on all managers, which wear out their cards. An honest node stays
// far below these limits (docs/decisions/0005). Each pair is the burst and the interval of a
// RateLimiter.
constexpr int kCertificateBurst = 6;
constexpr Duration kCertificateInterval = seconds(5);
// For changes of a node's description. The latest one waits for its turn.
constexpr int kRegistrationBurst = 8;
constexpr Duration kRegistrationInterval = seconds(5);
// For new sessions: in each, the leader sends all tasks of the node.
constexpr int kNewSessionBurst = 16;
constexpr Duration kNewSessionInterval = seconds(1);
// For new messages about a task whose state stays the same.
constexpr int kStatusMessageBurst = agent::kMaxTasks;
constexpr Duration kStatusMessageInterval = seconds(1);

class Leader {
 public:
  // `liveness` knows the nodes in the tables, and what gossip says about them.
  Leader(Step& step, Replica& replica, NodeLiveness liveness, uint16_t gossip_port);

  // Each of these accepts a request. The reply follows once it is in the log.
  void command(Step& step, NodeId from, CommandRequest request);
  void join(Step& step, NodeId via, wire::JoinRequest request);
  void register_node(Step& step, NodeId from, const wire::Register& registration);
  // Queues a status report. Returns true if it belongs to the open session with the node.
  bool report(Step& step, NodeId from, const wire::StatusReport& report);
  // Advances the session's window. Returns true if `ack` belongs to the open session with the node.
  bool assignments_acknowledged(Step& step, NodeId from, const wire::AssignmentsAck& ack);
  // Messages to the node on the bulk channel may be lost.
  void bulk_lost(Step& step, NodeId node);
  // Assignments were not sent: the node was unreachable, or too much waits for it. The agent learns
  // this at its next session check. If it were told at once, it would open session after session.
  void assignments_unsent(NodeId node) { dispatcher_.on_connection_lost(node); }
  // Replies with the state of the session. `certificate`: the role in the sender's certificate.
  // Returns true if `check` belongs to the open session with the node.
  bool session_check(Step& step, NodeId from, NodeRole certificate,
                     const wire::SessionCheck& check);
  void certificate_request(Step& step, NodeId from, const wire::CertificateRequest& request);
  void certificate_signed(Step& step, const CertificateSigned& signed_certificate);
  void leaving(NodeId from, const Leaving& message);
  void secret_drawn(Instant now, std::string secret) {
    gossip_keys_.secret_drawn(now, std::move(secret));
  }
  void set_gossip_state(NodeId node, GossipState state, Instant since) {
    liveness_.set_gossip_state(node, state, since);
  }

  uint64_t term() const { return term_; }

  // Returns true if this member of Raft has replied within kPeerActivityTimeout.
  bool is_active(Instant now, raft::PeerId peer) const;
  // Number of sessions that have more assignments than fit into their window.
  size_t waiting_sessions() const { return dispatcher_.blocked_sessions(); }
  const state::Liveness& liveness() const { return liveness_.states(); }
  const std::vector<wire::NodeStatus>& node_statuses() const { return liveness_.node_statuses(); }

  // The tables have changed.
  void applied(Step& step, const ReplicaOutput& output);
  // Transfers leadership to an active voter that has all committed entries, if the other active
  // voters are a quorum. Used when the disk has not finished a write for kDiskTimeout.
  void disk_hangs(Step& step);
  // Proposes the collected work, unless a batch is in flight.
  void advance(Step& step);
  Instant next_deadline() const;

 private:
  struct JoinTicket {
    NodeId via;
    wire::JoinRequest request;
    Node node;                                 // to be put into the tables
    std::string certificate;                   // empty until signed
    std::vector<std::string> ca_certificates;  // at that moment
  };
  struct CertificateTicket {
    NodeId node;
    NodeRole role;
    std::string certificate;
    std::vector<std::string> ca_certificates = {};
  };
  using Ticket = std::variant<JoinTicket, CertificateTicket>;

  struct QueuedCommand {
    NodeId from;
    CommandRequest request;
    size_t bytes;
  };
  // What a node has reported and the log does not contain yet.
  struct Report {
    uint64_t session = 0;
    uint64_t sequence = 0;  // of the last report in `seen`
    std::map<TaskId, TaskStatus> seen;
  };

  // Work in the current batch. Leader::finish replies when its part is in the log, and handles a
  // refusal.
  struct CommandDone {
    NodeId to;
    CommandReply reply;
  };
  struct ReportDone {
    NodeId from;
    Report report;
  };
  struct RegistrationDone {
    NodeId from;
    wire::Register registration;
  };
  struct DepartureDone {
    NodeId from;
  };
  // A node that is not in these tables sent a message as a member.
  struct UnknownNode {
    NodeId node;
  };
  struct PendingReply {
    std::variant<CommandDone, ReportDone, RegistrationDone, DepartureDone, JoinTicket,
                 CertificateTicket, UnknownNode>
        what;
    std::vector<state::ObjectId> objects;  // that this work wrote; none: see Batch::outcome
  };

  // leader.cpp
  bool can_begin_batch() const;
  void on_part_refused(Instant now);
  bool has_work(Instant now) const;
  void update_liveness(Step& step);
  void force_reregistration(Step& step);
  void begin_batch(Step& step);
  void hold_back_surplus_tasks(Step& step, std::vector<state::Action>& actions);
  void propose_parts(Step& step);
  void confirm_batch(Step& step);
  void dispatch(Step& step);

  // leader_replies.cpp: finishes the work of a batch
  void finish_parts(Step& step);
  void finish(Step& step, CommandDone& done, const Status& outcome);
  void finish(Step& step, ReportDone& done, const Status& outcome);
  void finish(Step& step, RegistrationDone& done, const Status& outcome);
  void finish(Step& step, DepartureDone& done, const Status& outcome);
  void finish(Step& step, JoinTicket& done, const Status& outcome);
  void finish(Step& step, CertificateTicket& done, const Status& outcome);
  void finish(Step& step, UnknownNode& done, const Status& outcome);
  void queue_report(NodeId from, Report&& report);

  // leader_batch.cpp: what goes into a batch
  void process_reports(Step& step, state::Draft& draft);
  void process_registrations(Step& step, state::Draft& draft);
  void process_tickets(Step& step, state::Draft& draft);
  void process_seen_roles(state::Draft& draft);
  void process_commands(Step& step, state::Draft& draft);
  void process_departures(state::Draft& draft);
  void remove_never_started(Step& step, state::Draft& draft);
  void process_command(Step& step, state::Draft& draft, size_t& state_bytes,
                       const QueuedCommand& command);
  void process_gossip_keys(Step& step, state::Draft& draft);
  template <class Done>
  void defer_reply(Done done, std::vector<state::ObjectId> objects = {}) {
    pending_replies_.push_back({std::move(done), std::move(objects)});
  }

  // leader_members.cpp: members of Raft
  void appoint_managers(state::Draft& draft) const;
  void change_members(Step& step);
  bool should_be_member(const Node& node) const;
  void track_peer_activity(Instant now);
  std::optional<Error> quorum_error(Instant now, const state::Draft& draft,
                                    const orchestrator::Command& command) const;
  bool keeps_quorum_without(raft::PeerId peer) const;
  void remove_member(Step& step, const std::vector<raft::PeerId>& unwanted);
  void transfer_leadership(Step& step, const std::vector<raft::PeerId>& unwanted,
                           const char* reason);

  // leader_sessions.cpp
  wire::SessionInfo session_info(NodeId node, uint64_t session) const;
  void send_session_infos(Step& step);
  void send_hellos(Step& step);
  void send_state_hash(Step& step);
  void request_signature(Step& step, const std::string& signing_request,
                         const PeerIdentity& subject, Ticket ticket);
  // Returns a pending join; null: there is none.
  JoinTicket* find_join(const std::string& signing_request);
  void reply_to_join(Step& step, const JoinTicket& ticket, const std::string& error) const;

  Replica& replica_;
  uint64_t term_;
  orchestrator::ControlLoop loop_;
  scheduler::Scheduler scheduler_;
  allocator::Allocator allocator_;
  dispatcher::Dispatcher dispatcher_;
  identity::JoinGate gate_;
  NodeLiveness liveness_;
  uint16_t gossip_port_;
  GossipKeys gossip_keys_;
  bool hello_sent_to_self_ = false;  // this node has sent a hello to itself
  Instant next_hello_{0};
  Duration hello_backoff_ = kMinHelloBackoff;
  uint64_t state_hash_sent_index_ = 0;  // index of the tables
  Instant next_state_hash_{0};

  std::deque<QueuedCommand> commands_;
  size_t command_bytes_ = 0;
  std::map<NodeId, Report> reports_;
  std::map<NodeId, wire::Register> registrations_;
  // Registrations that wait until the node may have another one written
  std::map<NodeId, wire::Register> held_registrations_;
  Instant held_until_ = kNever;
  RateLimiter<NodeId> certificate_limiter_{kCertificateBurst, kCertificateInterval};
  RateLimiter<NodeId> registration_limiter_{kRegistrationBurst, kRegistrationInterval};
  RateLimiter<NodeId> session_limiter_{kNewSessionBurst, kNewSessionInterval};
  RateLimiter<NodeId> status_message_limiter_{kStatusMessageBurst, kStatusMessageInterval};
  std::set<NodeId> unknown_;               // registered, but are not in the tables
  std::map<NodeId, NodeRole> seen_roles_;  // roles in certificates that differ from the tables
  std::set<NodeId> departures_;
  std::set<NodeId> never_started_;      // to be removed
  std::map<uint64_t, Ticket> signing_;  // key: number of the SignCertificate effect
  std::vector<Ticket> signed_;
  uint64_t last_ticket_ = 0;
  WallTime last_issued_;  // of the last certificate with a new role

  bool dirty_ = true;  // the tables or the node statuses changed since the loop ran
  Instant loop_deadline_ = kNever;
  uint64_t last_change_ = 0;
  std::optional<Batch> batch_;  // in flight
  std::vector<PendingReply> pending_replies_;
  std::optional<uint64_t> confirmation_;  // Raft's read that confirms that this node still leads
  Instant delayed_until_ = kNever;  // no batch starts before: a part of the last one was refused
  bool task_limit_logged_ = false;
  bool infos_dirty_ = false;     // the SessionInfo of some nodes may have changed
  bool statuses_dirty_ = false;  // only managers need a new SessionInfo
  // Whether a change of Raft's members was pending at the last check
  bool members_changing_ = false;
  bool transfer_logged_ = false;      // a transfer of leadership was logged
  bool removal_wait_logged_ = false;  // it was logged that a member cannot be removed yet
  std::map<raft::PeerId, Instant> last_active_;
  std::map<NodeId, uint64_t> incarnations_;   // of the boards that have the sessions
  std::map<NodeId, std::string> sent_infos_;  // encoded, without the time floor
};

}  // namespace es::node
