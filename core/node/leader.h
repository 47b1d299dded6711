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
// The leader answers only when the answer is true for the whole cluster. Writes are answered when
// their part of the batch is applied. Other results (errors, or nothing to do) are answered when a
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
#include "core/dispatcher/dispatcher.h"
#include "core/identity/join_gate.h"
#include "core/node/allowance.h"
#include "core/node/batch.h"
#include "core/node/event.h"
#include "core/node/gossip_keys.h"
#include "core/node/node_liveness.h"
#include "core/node/replica.h"
#include "core/node/step.h"
#include "core/orchestrator/control_loop.h"
#include "core/scheduler/scheduler.h"

namespace es::node {

// Pause between two hellos to a node without a session.
constexpr Duration kMinHelloPause = seconds(2);
constexpr Duration kMaxHelloPause = seconds(60);

// Pause between two notes of the tables' history to the other managers.
constexpr Duration kHistoryPause = seconds(1);

constexpr size_t kMaxQueuedCommands = 1'024;
constexpr size_t kMaxQueuedCommandBytes = 32u << 20;
inline Error leader_is_busy() {
  return {Errc::kLimit, "The leader is handling too many requests. Try again in a moment."};
}
constexpr size_t kMaxQueuedJoins = 256;
// Limits for the commands of one batch. The rest goes into the next one.
constexpr size_t kMaxCommandsPerBatch = 64;
constexpr size_t kMaxCommandBytesPerBatch = state::kMaxChangeBytes;

// Pause after a refused change. This should never happen, but a change that would be refused again
// must not fill the disk.
constexpr Duration kRefusalPause = milliseconds(500);

// A peer counts as answering for this long. Unless it rests, Raft asks again every election
// timeout, and an answer may be on its way.
constexpr Duration kAnswering = kRaftTick * (2 * kElectionTicks);

// Limit for each text in an agent's report of a task. The rest is cut off.
constexpr size_t kMaxObservedTextBytes = 4'096;

// Limits for expensive work that a node can cause with its messages: signatures, which block the
// loop for a moment, and writes on all managers, which wear out their cards. An honest node stays
// far below these limits.
constexpr int kCertificatesAtOnce = 6;
constexpr Duration kCertificatePause = seconds(5);
// For changes of a node's description. The latest one waits for its turn.
constexpr int kRegistrationsAtOnce = 8;
constexpr Duration kRegistrationPause = seconds(5);
// For new sessions: in each, the leader sends all tasks of the node.
constexpr int kSessionsAtOnce = 16;
constexpr Duration kSessionPause = seconds(1);
// For new messages about a task whose state stays the same.
constexpr int kRewordingsAtOnce = agent::kMaxTasks;
constexpr Duration kRewordingPause = seconds(1);

class Leader {
 public:
  // `liveness` knows the nodes in the tables, and what gossip says about them.
  Leader(Step& step, Replica& replica, NodeLiveness liveness, uint16_t gossip_port);

  // Each of these accepts a request. The answer follows once it is in the log.
  void command(Step& step, NodeId from, CommandRequest request);
  void join(Step& step, NodeId via, wire::JoinRequest request);
  void register_node(Step& step, NodeId from, const wire::Register& registration);
  // Returns true if it belongs to the open session with the node.
  bool report(Step& step, NodeId from, const wire::StatusReport& report);
  // As above.
  bool assignments_arrived(Step& step, NodeId from, const wire::AssignmentsAck& ack);
  // Messages to the node on the bulk channel may be lost.
  void bulk_lost(Step& step, NodeId node);
  // Assignments were not sent: the node was unreachable, or too much waits for it. The agent learns
  // this at its next session check. If it were told at once, it would open session after session.
  void assignments_unsent(NodeId node) { dispatcher_.lost(node); }
  // `certificate`: the role in the sender's certificate.
  bool session_check(Step& step, NodeId from, NodeRole certificate,
                     const wire::SessionCheck& check);
  void certificate_request(Step& step, NodeId from, const wire::CertificateRequest& request);
  void certificate_signed(Step& step, const CertificateSigned& signed_certificate);
  void leaving(NodeId from, const Leaving& message);
  void secret_drawn(Instant now, std::string secret) {
    gossip_keys_.secret_drawn(now, std::move(secret));
  }
  void gossip_says(NodeId node, GossipFinding finding, Instant since) {
    liveness_.gossip_says(node, finding, since);
  }

  uint64_t term() const { return term_; }

  // Returns true if this member of Raft has answered lately.
  bool answers(Instant now, raft::PeerId peer) const;
  // Number of sessions that have more assignments than may be under way.
  size_t waiting_sessions() const { return dispatcher_.waiting(); }
  const state::Liveness& liveness() const { return liveness_.states(); }
  const std::vector<wire::NodeBelief>& beliefs() const { return liveness_.beliefs(); }

  // The tables have changed.
  void applied(Step& step, const ReplicaOutput& output);
  // Hands leadership to a voter that answers and has all committed entries, if the other voters
  // that answer are a quorum. Used when the disk has not answered a write for kDiskPatience.
  void disk_hangs(Step& step);
  // Proposes the collected work, unless a batch is under way.
  void advance(Step& step);
  Instant next_deadline() const;

 private:
  struct JoinTicket {
    NodeId via;
    wire::JoinRequest request;
    Node node;                             // to be put into the tables
    std::string certificate;               // empty until signed
    std::vector<std::string> authorities;  // at that moment
  };
  struct CertificateTicket {
    NodeId node;
    NodeRole role;
    std::string certificate;
    std::vector<std::string> authorities = {};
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

  // Work in the current batch. Leader::finish answers it when its part is in the log, and handles a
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
  struct Unknown {
    NodeId node;
  };
  struct Answer {
    std::variant<CommandDone, ReportDone, RegistrationDone, DepartureDone, JoinTicket,
                 CertificateTicket, Unknown>
        what;
    std::vector<state::ObjectId> objects;  // that this work wrote; none: see Batch::fate
  };

  // leader.cpp
  bool may_begin() const;
  void refused(Instant now);
  bool has_work(Instant now) const;
  void judge_nodes(Step& step);
  void register_again(Step& step);
  void begin_batch(Step& step);
  void hold_back_surplus_tasks(Step& step, std::vector<state::Action>& actions);
  void propose_parts(Step& step);
  void confirm_batch(Step& step);
  void dispatch(Step& step);

  // leader_answers.cpp: finishes the work of a batch
  void finish_parts(Step& step);
  void finish(Step& step, CommandDone& done, const Status& fate);
  void finish(Step& step, ReportDone& done, const Status& fate);
  void finish(Step& step, RegistrationDone& done, const Status& fate);
  void finish(Step& step, DepartureDone& done, const Status& fate);
  void finish(Step& step, JoinTicket& done, const Status& fate);
  void finish(Step& step, CertificateTicket& done, const Status& fate);
  void finish(Step& step, Unknown& done, const Status& fate);
  void take_report(NodeId from, Report&& report);

  // leader_work.cpp: what goes into a batch
  void work_reports(Step& step, state::Draft& draft);
  void work_registrations(Step& step, state::Draft& draft);
  void work_tickets(Step& step, state::Draft& draft);
  void work_seen_roles(state::Draft& draft);
  void work_commands(Step& step, state::Draft& draft);
  void work_departures(state::Draft& draft);
  void remove_never_started(Step& step, state::Draft& draft);
  void work_command(Step& step, state::Draft& draft, size_t& state_bytes,
                    const QueuedCommand& command);
  void work_gossip_keys(Step& step, state::Draft& draft);
  template <class Done>
  void await(Done done, std::vector<state::ObjectId> objects = {}) {
    answers_.push_back({std::move(done), std::move(objects)});
  }

  // leader_members.cpp: members of raft
  void appoint_managers(state::Draft& draft) const;
  void change_members(Step& step);
  bool wants_in(const Node& node) const;
  void watch_peers(Instant now);
  std::optional<Error> quorum_objection(Instant now, const state::Draft& draft,
                                        const orchestrator::Command& command) const;
  bool keeps_quorum_without(raft::PeerId peer) const;
  void remove_member(Step& step, const std::vector<raft::PeerId>& unwanted);
  void hand_over(Step& step, const std::vector<raft::PeerId>& unwanted, const char* reason);

  // leader_sessions.cpp
  wire::SessionInfo session_info(NodeId node, uint64_t session) const;
  void send_session_infos(Step& step);
  void say_hello(Step& step);
  void say_history(Step& step);
  void request_signature(Step& step, const std::string& signing_request,
                         const PeerIdentity& subject, Ticket ticket);
  // Returns a join that is under way; null: there is none.
  JoinTicket* find_join(const std::string& signing_request);
  void answer_join(Step& step, const JoinTicket& ticket, const std::string& error) const;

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
  bool greeted_ = false;  // this node has sent a hello to itself
  Instant next_hello_{0};
  Duration hello_pause_ = kMinHelloPause;
  uint64_t history_said_at_ = 0;  // index of the tables
  Instant next_history_{0};

  std::deque<QueuedCommand> commands_;
  size_t command_bytes_ = 0;
  std::map<NodeId, Report> reports_;
  std::map<NodeId, wire::Register> registrations_;
  // Registrations that wait until the node may have another one written
  std::map<NodeId, wire::Register> held_registrations_;
  Instant held_until_ = kNever;
  Allowance certificates_{kCertificatesAtOnce, kCertificatePause};
  Allowance registrations_allowed_{kRegistrationsAtOnce, kRegistrationPause};
  Allowance sessions_{kSessionsAtOnce, kSessionPause};
  Allowance rewordings_{kRewordingsAtOnce, kRewordingPause};
  std::set<NodeId> unknown_;               // registered, but are not in the tables
  std::map<NodeId, NodeRole> seen_roles_;  // roles in certificates that differ from the tables
  std::set<NodeId> departures_;
  std::set<NodeId> never_started_;      // to be removed
  std::map<uint64_t, Ticket> signing_;  // key: number of the SignCertificate effect
  std::vector<Ticket> signed_;
  uint64_t last_ticket_ = 0;
  WallTime last_issued_;  // of the last certificate with a new role

  bool dirty_ = true;  // the tables or the beliefs about nodes changed since the loop ran
  Instant loop_deadline_ = kNever;
  uint64_t last_change_ = 0;
  std::optional<Batch> batch_;  // under way
  std::vector<Answer> answers_;
  std::optional<uint64_t> confirmation_;  // raft's read that confirms that this node still leads
  Instant pause_ends_ = kNever;  // no batch starts before: a part of the last one was refused
  bool told_full_ = false;
  bool infos_dirty_ = false;    // the SessionInfo of some nodes may have changed
  bool beliefs_dirty_ = false;  // only managers need a new SessionInfo
  // Whether a change of raft's members was pending at the last check
  bool members_changing_ = false;
  bool handing_over_ = false;  // a handover of leadership was logged
  bool told_waiting_ = false;  // it was logged that a member cannot be removed yet
  std::map<raft::PeerId, Instant> answered_at_;
  std::map<NodeId, uint64_t> incarnations_;   // of the boards that have the sessions
  std::map<NodeId, std::string> sent_infos_;  // encoded, without the time floor
};

}  // namespace es::node
