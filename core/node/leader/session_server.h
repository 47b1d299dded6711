#pragma once
// SessionServer: the leader's side of the sessions with agents. It sends session infos and
// assignments, collects status reports for the next batch, and tells NodeLiveness of each contact.

#include <cstdint>
#include <map>

#include "core/agent/agent.h"
#include "core/base/rate_limiter.h"
#include "core/dispatcher/dispatcher.h"
#include "core/node/leader/completion.h"
#include "core/node/leader/node_liveness.h"
#include "core/node/leader/write_limit.h"
#include "core/node/manager/replica.h"
#include "core/state/draft.h"

namespace es::node {

// Limit for each text in an agent's report of a task. Longer texts are truncated. Must not be below
// identity::kMaxStatusBytes, which applies first.
constexpr size_t kMaxObservedTextBytes = 4'096;

// The rate limit for the new sessions of a node: in each, the leader sends all its tasks. An honest
// node stays far below it (docs/internals/design/security.md#authorization).
constexpr int kNewSessionBurst = 16;
constexpr Duration kNewSessionInterval = seconds(1);

class SessionServer {
 public:
  // `replica` leads. All arguments outlive the server.
  SessionServer(const Replica& replica, NodeLiveness& liveness, WriteLimit& limit)
      : replica_(replica), liveness_(liveness), limit_(limit), dispatcher_(replica.raft().term()) {}

  // Replaces the node's session, unless it asks too often. Pre: the node is in the tables.
  void open(Step& step, NodeId from, const wire::Register& registration);
  // Queues a status report. Returns true if it belongs to the open session with the node.
  bool report(Step& step, NodeId from, const wire::StatusReport& report);
  // Advances the session's window. Returns true if `ack` belongs to the open session with the node.
  bool acknowledged(Instant now, NodeId from, const wire::AssignmentsAck& ack);
  // Replies with the state of the session. Returns true if `check` belongs to the open session.
  bool session_check(Step& step, NodeId from, const wire::SessionCheck& check);
  // Asks the node for a session check at once. Does nothing if it has no session.
  void probe(Step& step, NodeId node);
  // Messages to the node on the bulk channel may be lost.
  void bulk_lost(Step& step, NodeId node);
  // Assignments were not sent: the node was unreachable, or too much waits for it. The agent learns
  // this at its next session check. If it were told at once, it would open session after session.
  void assignments_unsent(NodeId node) { dispatcher_.on_connection_lost(node); }
  // Number of sessions that have more assignments than fit into their window.
  size_t blocked_sessions() const { return dispatcher_.blocked_sessions(); }

  // Call this for each change of the tables.
  void on_event(Step& step, const state::Event& event);
  // Call this when NodeLiveness::node_statuses() has changed.
  void node_statuses_changed() { statuses_dirty_ = true; }
  // Call this when NodeLiveness::absent_nodes() has changed.
  void absent_nodes_changed() { infos_dirty_ = true; }
  // Sends the assignments and session infos that have changed.
  void flush(Step& step);

  // When process() has a report to write; it may be in the past.
  Instant next_deadline() const;
  // Writes the queued reports that are due. Their completions acknowledge them, or queue them again.
  void process(Step& step, state::Draft& draft, Completions& completions);

 private:
  // What a node has reported and the log does not contain yet.
  struct Report {
    uint64_t session = 0;
    uint64_t sequence = 0;  // of the last report in `seen`
    std::map<TaskId, TaskStatus> seen;
    std::optional<wire::VolumeInventory> inventory = {};
    std::optional<wire::ImageInventory> images = {};
    std::optional<DeviceInventory> devices = {};
    // It is from a manager, or has a new state of a task. The leader has ordered these, and each task
    // has only a few.
    bool is_exempt = false;
  };

  Instant due_at(NodeId from, const Report& report) const;
  void queue_report(NodeId from, Report&& report);
  wire::SessionInfo session_info(NodeId node, uint64_t session) const;
  void send_session_infos(Step& step);
  void force_reregistration(Step& step);

  const Replica& replica_;
  NodeLiveness& liveness_;
  WriteLimit& limit_;
  dispatcher::Dispatcher dispatcher_;
  std::map<NodeId, Report> reports_;
  std::map<NodeId, uint64_t> incarnations_;  // of the boards that have the sessions
  std::map<NodeId, uint32_t> sent_infos_;    // SessionInfo::hash
  bool infos_dirty_ = false;                 // the SessionInfo of some nodes may have changed
  bool statuses_dirty_ = false;              // only managers need a new SessionInfo
  RateLimiter<NodeId> session_limiter_{kNewSessionBurst, kNewSessionInterval};
};

}  // namespace es::node
