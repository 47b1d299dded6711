#pragma once
// RequestForwarder: accepts requests on a manager: commands and reads from API clients, and join
// requests. It forwards them to the leader, which may be this node, and returns the results. A
// write completes only after this node's own tables contain it, so clients that use one manager
// always read their own writes.

#include <cstdint>
#include <map>
#include <variant>

#include "core/node/manager/replica.h"
#include "core/node/step.h"

namespace es::node {

// How long a request waits for a leader to be elected. Must exceed an election (up to 1.5 s, see
// kRaftTickInterval); without a leader after that, the cluster has lost its quorum.
constexpr Duration kLeaderWaitTimeout = seconds(3);
// Limit for a request, elections included. Must exceed kLeaderWaitTimeout and kDiskTimeout. A
// joiner waits 5 s longer, so that it never asks two managers at once.
constexpr Duration kRequestTimeout = seconds(15);

// While the disk of a manager is busy, a command waits up to this long instead. Equal to
// kBusyDiskTimeout.
constexpr Duration kBusyRequestTimeout = seconds(60);

// Delay before a refused read is retried. The leader has too many reads or no longer leads, and
// neither changes within a round trip.
constexpr Duration kReadRetryDelay = milliseconds(50);

// Delay before an unsent command is retried: the queue to the leader is full, or there is no
// connection. Each attempt encodes the whole command again. Must stay well below
// kLeaderWaitTimeout.
constexpr Duration kResendDelay = milliseconds(500);

// Added to the error of a command whose outcome is unknown.
constexpr const char* kCheckOutcomeAdvice =
    "Check whether the change was made, and try again if it was not.";

// Limits for the memory of waiting requests; further ones fail with kLimit. They equal the limits
// of the leader's queue (kMaxQueuedCommands).
constexpr size_t kMaxWaitingRequests = 1'024;
constexpr size_t kMaxWaitingCommandBytes = 32u << 20;

class RequestForwarder {
 public:
  // `first_request` is random at each start, so that no reply to a request from before a restart
  // matches a new request.
  explicit RequestForwarder(uint64_t first_request) : last_request_(first_request) {}

  // Each of these queues a request. Its result is a CompleteCommand, CompleteRead or ReplyToJoiner
  // effect. Errors in it: kLimit, kUnavailable (no leader, or timeout), and those of the leader.
  void command(Step& step, uint64_t client_request, orchestrator::Command command);
  void read(Step& step, uint64_t client_request);
  void join(Step& step, uint64_t connection, wire::JoinRequest request);

  void command_reply(Step& step, NodeId from, const CommandReply& reply);
  // See DiskBusy. The next write must be late for a while before it causes such a message.
  void disk_busy(Instant now) { busy_until_ = now + seconds(6); }
  // The command was not sent. It is sent again until its deadline.
  void command_unsent(Instant now, uint64_t request);
  void join_reply(Step& step, NodeId from, const wire::JoinReply& reply);
  // Fails all waiting requests with `reason`. `advice`: added to the errors of commands that may
  // have been executed.
  void refuse_all(Step& step, const Error& reason, const char* advice = kCheckOutcomeAdvice);

  void read_results(Instant now, const std::vector<raft::ReadResult>& results);

  // Sends waiting requests, completes finished ones, and fails those that timed out (with
  // `service_error`, if set).
  void advance(Step& step, Replica& replica, const std::optional<Error>& service_error);
  Instant next_deadline() const { return next_deadline_; }  // as of the last advance()
  bool is_empty() const { return waiting_.empty(); }

 private:
  struct PendingCommand {
    uint64_t client_request;
    orchestrator::Command command;
    size_t bytes;
  };
  struct PendingRead {
    uint64_t client_request;
  };
  struct PendingJoin {
    uint64_t connection;
    wire::JoinRequest request;
  };
  struct Waiting {
    std::variant<PendingCommand, PendingRead, PendingJoin> what;
    Instant leader_deadline;  // must be sent by then
    Instant deadline;
    Instant busy_deadline;   // `deadline` can move up to here
    NodeId sent_to;          // empty: not sent
    uint64_t sent_term = 0;  // when it was last sent
    NodeId rejected_by;      // the leader of that term, if it has stopped leading
    // For requests that were refused or not sent. Raft's ticks wake this node soon enough.
    Instant retry_at{0};
    // Set when the reply has arrived. The request waits until this node's tables reach this index.
    std::optional<uint64_t> ready_at_index;
    std::optional<orchestrator::CommandResult> result;
  };

  void extend_deadline(Instant now, Waiting& waiting) const;
  void retry_later(Waiting& waiting, Instant at);
  void enqueue(Step& step, std::variant<PendingCommand, PendingRead, PendingJoin> what);
  std::map<uint64_t, Waiting>::iterator begin_scan(Instant now, const Replica& replica);
  void forward(Step& step, Replica& replica, uint64_t id, Waiting& waiting);
  void abandon(Step& step, const Waiting& waiting, Error reason,
               const char* advice = kCheckOutcomeAdvice);
  void fail(Step& step, const Waiting& waiting, const Error& error);
  void succeed(Step& step, const Waiting& waiting);
  std::map<uint64_t, Waiting>::iterator remove(std::map<uint64_t, Waiting>::iterator waiting);

  std::map<uint64_t, Waiting> waiting_;  // key: this forwarder's own request number
  size_t command_bytes_ = 0;             // of waiting commands
  uint64_t last_request_;
  Instant busy_until_{0};

  // What advance() saw at its last call. While this stays the same, it looks only at new requests.
  uint64_t seen_request_ = 0;
  raft::Index seen_index_ = 0;
  raft::Term seen_term_ = 0;
  bool has_work_ = false;  // a request is unsent, or has changed since
  Instant next_deadline_ = kNever;
};

// Swarm's message, which users of the CLI and the API know, and then the way out.
constexpr const char* kNoLeader =
    "The swarm does not have a leader. It's possible that too few managers are online. Make sure "
    "more than half of the managers are online. Start, connect or unlock the missing managers, to "
    "regain the quorum; if "
    "they are lost for good, run `edgeswarm init --force-new-cluster` on one remaining manager.";

}  // namespace es::node
