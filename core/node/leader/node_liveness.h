#pragma once
// NodeLiveness: the leader's failure detector. The state of a node is not set by events. It is
// computed at any time from two inputs: when the session was last active in this leader's term, and
// what gossip currently says about the member. So no event can be missed, and a status that is no
// longer confirmed expires.
//
//                      | session: heard     | silent for   | silent   | none yet in this term
//     gossip           | within 8 s         | 8 to 12 s    | for 12 s |
//     -----------------+--------------------+--------------+----------+---------------------------
//     alive, suspected | ready              | disconnected | down     | unknown; disconnected
//                      |                    |              |          | after 5 s, down after 12 s
//     not seen         | ready, unconfirmed | disconnected | down     | unknown; down after 5 s
//     dead, but later  | ready, unconfirmed | disconnected | down     | impossible
//     session contact  |                    |              |          |
//     dead since then  | disconnected 0.3 s, and down 1.5 s after gossip | disconnected; down as on
//                      | declared it dead                                | the left, not before 3 s
//     left since then  | ready, unconfirmed | down         | down     | the same; not before 3 s
//
// Any member can forge gossip. So the leader probes the session of a node that is declared dead,
// and the answer is a later session contact.
//
// A node that announces on its session that it leaves or shuts down is down at once. Otherwise, the
// leader's own node is always ready. NodeLiveness::postpone_down() has the exceptions in which a
// node gets more time.
// The table avoids two mistakes: gossip may still consider a node dead when it registers, and would
// then send no event if it dies again; or UDP is blocked, and gossip sends no events at all. With
// both inputs, a dead node is down 1.5 s after gossip detects it (3 s); with the session alone,
// within 12 s.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/cluster.h"
#include "core/model/node.h"
#include "core/node/session/leader_link.h"
#include "core/state/liveness.h"
#include "core/wire/session.h"

namespace es::node {

// An agent checks its session every kSessionCheck. If a check gets lost, the agent opens the
// session again after kSessionReplyTimeout.
constexpr Duration kSessionLateTimeout = kSessionCheckInterval + kSessionReplyTimeout;
// After this time without a message, a node is down. The margin over kSessionLateTimeout lets the
// agent register again, so it must cover several times kMinRegisterBackoff.
constexpr Duration kSessionTimeout = kSessionLateTimeout + seconds(4);

// How long a leader waits for a first message after its term starts, or after it admits the node.
// Must exceed kMaxRegisterBackoff, so that a node that missed the hello registers in time.
constexpr Duration kUnknownGracePeriod = seconds(5);
// How long a leader waits for a first message from a node that gossip considers dead: the leader
// may have received no gossip before it led. Must exceed kMinHelloBackoff.
constexpr Duration kHelloGracePeriod = seconds(3);

// How long a node that gossip considers dead is only disconnected: it keeps its tasks and gets no
// new ones. So a daemon that is killed or upgraded, and starts again within this time, keeps its
// tasks. It adds to the time until the tasks of a dead node move.
constexpr Duration kDownGracePeriod = milliseconds(1'500);

// How long a node whose new program is on trial may be silent and keep its tasks. Must leave the
// previous program the time to start, after the new one has hung.
constexpr Duration kTrialGracePeriod = kMaxTrialSilence + seconds(15);

// How long a node that gossip declares dead stays ready while its session is probed, so that a
// false report does not steer new tasks to other nodes. Must exceed a round trip, and stay far
// below kDownGracePeriod.
constexpr Duration kSessionProbeTimeout = milliseconds(300);

// How long gossip may take to confirm a session before the leader warns of a blocked UDP port. Must
// exceed the time that a node needs to join gossip, or to refute its death.
constexpr Duration kGossipConfirmationTimeout = seconds(10);

enum class GossipState : uint8_t { kNotSeen, kAlive, kDead, kLeft };

struct LivenessInfo {
  Instant known_since;  // to this leader: start of its term, or when it admitted the node
  Instant admitted_at;  // the same, but not moved by a stall
  GossipState gossip = GossipState::kNotSeen;
  Instant gossip_since;
  std::optional<Instant> last_contact;  // last message on a session of this term
  Instant session_since;                // first message since the last gap
  bool has_left = false;                // and has sent nothing since
  bool is_stalled = false;              // a connection made no progress since the last message
  bool is_shutting_down = false;        // according to its last registration
  Duration extra_timeout = {};          // for its session, because its link is slow
  bool has_disk_error = false;  // according to its last session check; no state depends on it
};

// The link of the leader itself.
struct LinkState {
  bool is_up = true;
  std::optional<Instant> changed_at = {};
};

// Implements the table above.
NodeState compute_state(const LivenessInfo& info, Instant now);
// When the result of compute_state() may change while `info` stays the same; kNever: it will not.
Instant next_transition(const LivenessInfo& info, Instant now);
// Returns which input, gossip or the session, does not confirm the other one.
wire::NodeStatusReason compute_reason(const LivenessInfo& info, Instant now);
// Why a node with this info is in `state`, as a phrase for the log.
const char* state_cause(const LivenessInfo& info, NodeState state);
// A sentence for the operator; empty for kNone.
std::string reason_text(wire::NodeStatusReason reason, uint16_t gossip_port);

class NodeLiveness {
 public:
  explicit NodeLiveness(NodeId self) : self_(self) {}

  // The node is in the tables.
  void admit(Instant now, NodeId node);
  void forget(NodeId node);
  void set_gossip_state(NodeId node, GossipState state, Instant since);
  // As in gossip::Member. No effect for an unknown node.
  void set_extra_timeout(NodeId node, Duration extra);
  // A message arrived on the node's session.
  void record_contact(Instant now, NodeId node);
  // The node announced on its session that it leaves.
  void record_leave(NodeId node);
  // The node, which may be the leader's own, has registered with this Register::is_shutting_down.
  void set_shutting_down(NodeId node, bool is_shutting_down);
  // Takes SessionCheck::has_disk_error of another node. Returns true if that has changed.
  bool set_disk_error(NodeId node, bool has_error) {
    return node != self_ && std::exchange(nodes_[node].has_disk_error, has_error) != has_error;
  }
  void record_inventory(Instant now, NodeId node, const wire::VolumeInventory& inventory) {
    states_.set_has_inventory(node);
    states_.set_mirrors(now, node, inventory.mirrors);
    states_.set_paths(node, inventory.paths);
    states_.set_disk_low(node, inventory.is_disk_low);
  }
  void set_link(const LinkState& link) {
    link_ = link;
    dirty_ = true;
  }
  // `first_leader_at`: when the leader's daemon first knew a leader, which is when the site started
  // unless it has seen the other nodes since. Nodes admitted after `term_start` get no grace.
  void set_startup(Instant first_leader_at, Instant term_start) {
    startup_ = Startup{first_leader_at, term_start};
  }
  // As in ReschedulePolicy.
  void set_startup_grace(Duration grace) {
    dirty_ = std::exchange(startup_grace_, grace) != grace || dirty_;
  }
  // The node accepts connections, but they make no progress. This only changes the reason.
  void record_stall(NodeId node);
  // The node to which an upgrade has given a new program; empty: none.
  void set_on_trial(NodeId node) { dirty_ = std::exchange(on_trial_, node) != node || dirty_; }
  // As in ClusterSpec.
  void set_heartbeat(Duration period) {
    dirty_ = std::exchange(heartbeat_, period) != period || dirty_;
  }

  // Updates the states after time has passed or inputs have changed. Returns true if a state
  // changed. A call much later than next_deadline() shows that this leader stalled, not that all
  // other nodes did. Their messages wait in the sockets, so they get some more time.
  bool refresh(Instant now);
  Instant next_deadline() const { return next_deadline_; }

  NodeId self() const { return self_; }
  bool is_self_on_trial() const { return on_trial_ == self_; }
  const state::Liveness& states() const { return states_; }
  // The inputs for the node; defaults for the leader itself.
  LivenessInfo info_of(NodeId node) const;
  // The status of every node in the tables; the leader first, then by id.
  const std::vector<wire::NodeStatus>& node_statuses() const { return node_statuses_; }
  // Returns true once after each change of node_statuses().
  bool take_statuses_changed() { return std::exchange(statuses_changed_, false); }
  // See SessionInfo::absent_nodes; by id.
  const std::vector<NodeId>& absent_nodes() const { return absent_; }
  // Returns true once after each change of absent_nodes().
  bool take_absent_changed() { return std::exchange(absent_changed_, false); }
  // Returns nodes whose session gossip has not confirmed for a while. Each node is returned once
  // until gossip confirms it.
  std::vector<NodeId> take_unconfirmed();

 private:
  struct Startup {
    Instant began_at;
    Instant term_start;
  };

  void compensate_stall(Instant now, Duration late);
  NodeState postpone_down(Instant now, NodeId node, const LivenessInfo& info);

  NodeId self_;
  NodeId on_trial_;
  bool is_self_shutting_down_ = false;
  LinkState link_;
  std::optional<Startup> startup_;
  Duration startup_grace_;
  Duration heartbeat_ = kDefaultHeartbeatInterval;
  std::map<NodeId, LivenessInfo> nodes_;  // also of members that only gossip knows yet
  std::set<NodeId> admitted_;
  state::Liveness states_;
  std::vector<wire::NodeStatus> node_statuses_;
  std::set<NodeId> unconfirmed_;  // already reported
  std::vector<NodeId> to_report_;
  std::vector<NodeId> absent_;
  bool absent_changed_ = false;
  bool statuses_changed_ = false;
  bool dirty_ = true;
  Instant next_deadline_ = kNever;
  Instant next_refresh_ = kNever;  // at most next_deadline_
};

}  // namespace es::node
