#pragma once
// LeaderLink: an agent's connection to the leader. It decides where and when to send the
// registration. A new leader contacts its agents itself, so an agent has to search only if it
// missed that message.

#include <map>
#include <optional>
#include <vector>

#include "core/base/backoff.h"
#include "core/base/time.h"
#include "core/node/message.h"

namespace es::node {

// Without a session, the agent asks the next manager after this time. By then, the other managers
// have usually replaced a leader whose connections broke.
constexpr Duration kMinRegisterBackoff = milliseconds(500);
// Upper limit of the backoff if no manager replies. Asking more often does not help a cluster
// without a quorum.
constexpr Duration kMaxRegisterBackoff = seconds(4);

// How often an agent checks that its session is intact, and how long the leader may take to reply.
// The interval sets the idle traffic of each node. Their sum is kSessionLateTimeout, which bounds
// failure detection without gossip.
constexpr Duration kSessionCheckInterval = seconds(5);
constexpr Duration kSessionReplyTimeout = seconds(3);
// How long a leader that gossip reports dead may take to reply. Must exceed a round trip with one
// retransmission.
constexpr Duration kLeaderProbeTimeout = seconds(1);
// Routine work is done this much early if the node is awake anyway, as it is for each probe. Waking
// up is most of what an idle node costs. Must exceed the time between two probes, and stay well
// below kSessionCheckInterval.
constexpr Duration kTimerSlack = milliseconds(800);

// How often a hint is followed before it is dropped, and the minimum interval before the next hint
// is followed: two managers may name each other for a while.
constexpr int kMaxHintAttempts = 5;
constexpr Duration kHintInterval = milliseconds(100);

// How many terms a node can miss. Each election raises the term and takes half a second, so this
// many take three months.
constexpr uint64_t kMaxTermsMissed = uint64_t{1} << 24;
static_assert(kMaxTermsMissed > raft::kMaxTermJump);

// After this time without a session, an older term is accepted too. All managers may have been
// restored from older copies of their disks, or one of them as a new cluster, so their terms are
// lower than the one that this node remembers. An old leader that does not know yet that its term
// has ended steps down within an election timeout of its next request. Until then, it only assigns
// what was already decided. Must exceed that election timeout by far.
constexpr Duration kOlderTermTimeout = seconds(8);

class LeaderLink {
 public:
  explicit LeaderLink(std::vector<wire::ManagerAddress> managers)
      : managers_(std::move(managers)) {}

  void set_managers(std::vector<wire::ManagerAddress> managers) { managers_ = std::move(managers); }
  const std::vector<wire::ManagerAddress>& managers() const { return managers_; }

  // The link to this node is slow, so its replies may take this much longer; 0: it is not.
  void set_extra_timeout(NodeId node, Duration extra);

  // A manager names the leader. This only changes which manager is asked next: it sets no term and
  // ends no session. Returns true if the hint is new.
  bool hinted(Instant now, uint64_t term, const wire::ManagerAddress& leader);
  // The sender opened a session. The upper half of the session's number is the leader's term.
  // Returns false for a session of an older term, of a second leader in the same term, or of a term
  // that the cluster cannot have reached since the last session. Also returns false for a session
  // that was closed: its report numbers would start with 1 again, and a late acknowledgement could
  // be mistaken for that of a lost report. The first session after a start is always accepted.
  // After kOlderTermTimeout, only the last session itself and a term out of reach are refused.
  bool opened(Instant now, uint64_t session, const wire::ManagerAddress& from);
  // The connection with this node broke, or the node is dead. Returns true if it had the session.
  bool lost(Instant now, NodeId node);
  // Something is missing in the session, so it must be opened again.
  void reopen(Instant now);

  // Schedules a session check at once, because the session may be broken.
  void check_now(Instant now) { next_check_ = earlier(next_check_, now); }
  // Schedules the next check for `time` at the latest, without kTimerSlack.
  void align_check(Instant time) {
    check_now(time);
    is_aligned_ = true;
  }
  // Like check_now(), but the reply is due within kLeaderProbeTimeout. Pre: a session is open.
  void probe(Instant now) {
    check_now(now);
    reply_deadline_ = earlier(reply_deadline_, now + kLeaderProbeTimeout);
  }
  // Returns true if it is time to check the session. reply_received() must follow within
  // kSessionReplyTimeout.
  bool check_due(Instant now);
  void reply_received() { reply_deadline_ = kNever; }
  // Returns true if the leader did not reply in time. The session is closed then.
  bool close_if_timed_out(Instant now);

  // Returns the manager to ask now, at most one per call. While a session is open, only a hint is
  // followed.
  std::optional<wire::ManagerAddress> next_to_ask(Instant now);
  Instant next_deadline() const {
    if (session_ == 0) return next_ask_;
    return earlier(hint_ ? next_ask_ : kNever, earlier(next_check_, extended_reply_deadline()));
  }

  uint64_t session() const { return session_; }
  // Term of the last session's leader; 0: there was no session.
  uint64_t term() const { return last_session_ >> 32; }
  const std::optional<wire::ManagerAddress>& leader() const { return leader_; }
  // Returns true if `node` has the session, or had it until something was missing in it.
  bool follows(NodeId node) const { return leader_ && leader_->node == node; }
  // The leader of the open session; empty: none is open.
  NodeId session_leader() const { return session_ != 0 ? leader_->node : NodeId{}; }

 private:
  bool is_older(uint64_t session, NodeId from) const;
  void close(Instant now);
  Instant extended_reply_deadline() const;

  std::vector<wire::ManagerAddress> managers_;
  size_t next_manager_ = 0;
  std::optional<wire::ManagerAddress> leader_;
  NodeId term_leader_;  // the leader that opened the last session
  // Asked even while a session is open, because there may be a newer leader
  std::optional<wire::ManagerAddress> hint_;
  int hint_attempts_ = 0;
  Instant hint_asked_ = Instant{} - kHintInterval;
  uint64_t session_ = 0;
  uint64_t last_session_ = 0;  // the last session that was open; 0: there was none
  Instant closed_at_{0};       // when the last session was closed
  Instant next_ask_{0};
  Backoff backoff_{kMinRegisterBackoff, kMaxRegisterBackoff};
  Instant next_check_ = kNever;
  bool is_aligned_ = false;  // of the next check
  Instant reply_deadline_ = kNever;
  std::map<NodeId, Duration> extra_timeouts_;  // only of slow members
};

}  // namespace es::node
