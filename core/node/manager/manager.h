#pragma once
// Manager: the part of a node that only managers use: a replica with a request forwarder, and a
// leader while the node leads. On a worker, it has no replica and refuses all requests.
//
// A manager whose disk accepts no writes cannot promise anything. It stops leading and
// acknowledging at once, and gives this reason when it refuses requests. When the disk works again,
// the replica starts from its content, exactly as after a restart of the daemon.

#include <deque>
#include <memory>
#include <optional>
#include <variant>

#include "core/node/event.h"
#include "core/node/leader/leader.h"
#include "core/node/manager/request_forwarder.h"
#include "core/node/membership/local_membership.h"
#include "core/node/options.h"
#include "core/node/session/leader_link.h"
#include "core/node/storage/disk_monitor.h"

namespace es::node {

// Limit for requests that wait until an elected leader is ready. Must not exceed
// kMaxQueuedCommands, because all of them enter that queue at once.
constexpr size_t kMaxEarlyRequests = 1'024;
// How long a leader that shuts down tries to transfer leadership. A transfer takes one round trip;
// this covers one that fails after an election timeout.
constexpr Duration kHandOverTimeout = seconds(2);

class Manager {
 public:
  using LeaderRequest = std::variant<CommandRequest, wire::JoinRequest>;

  // The referenced objects must outlive the manager.
  Manager(const LocalNodeOptions& options, Prng& prng, LocalMembership& membership,
          WriteQueue& writes, const DiskMonitor& disk, gossip::Gossip& gossip)
      : options_(options),
        prng_(prng),
        membership_(membership),
        writes_(writes),
        disk_(disk),
        gossip_(gossip),
        forwarder_(prng.next()) {}

  // Null on a worker.
  Replica* replica() { return replica_.get(); }
  const Replica* replica() const { return replica_.get(); }
  const state::Tables* tables() const { return replica_ ? &replica_->tables() : nullptr; }
  // Null unless this node leads, and has applied the entries of earlier terms.
  Leader* leader() { return leader_.get(); }
  const Leader* leader() const { return leader_.get(); }
  RequestForwarder& forwarder() { return forwarder_; }
  // Returns true if this node takes part in Raft.
  bool is_running() const { return replica_ && !replica_->is_halted(); }
  // Why this manager is out of service: its disk fails, or its version is too old for the log.
  std::optional<Error> service_error() const;

  // Starts the replica from the content of the disk, at first and after the disk has failed. Does
  // nothing on a worker. Errors: kCorrupt.
  Status start(const ports::Loaded& loaded);
  // Takes a new role or Raft ID (0 for a worker). A new member of Raft starts with an empty log.
  void set_role(Step& step, NodeRole role, uint64_t raft_id);
  // Each of these stops leading and fails all waiting requests.
  void disk_failed(Step& step);
  void fenced(Step& step);
  void close(Step& step, std::string_view reason);  // also drops the replica

  // Requests of clients and joiners. Each gets a result, possibly a refusal at once.
  void submit(Step& step, const ClientCommand& command);
  void submit(Step& step, const ClientRead& read);
  void submit(Step& step, const UnauthenticatedMessage& event, wire::JoinRequest request);

  void receive(Step& step, NodeId from, const SocketAddress& address, const raft::Message& message);
  // Pre: it is from the board that leads in its term.
  void receive(const StateHashCheck& check);
  // Handles a request that a manager has forwarded, or tells it that this node does not lead.
  void pass_to_leader(Step& step, NodeId from, LeaderRequest request);
  // Returns the reply to a registration while this node does not lead.
  NotLeader leader_hint() const;
  void member_changed(Step& step, const gossip::MemberRecord& member);
  void add_address(const wire::ManagerAddress& manager);
  void link_changed(Instant now, bool has_link);

  // While the board shuts down, this node passes leadership on whenever it has it.
  void set_shutting_down(Instant now, bool is_shutting_down);
  // Returns true while this node leads although it shuts down, for at most kHandOverTimeout.
  bool is_handing_over() const;

  // Runs Raft, the leader and the forwarder. `link`: of this node's session. Returns the nodes that
  // were removed from the tables.
  std::vector<NodeId> advance(Step& step, const LeaderLink& link);
  Instant next_deadline() const;

 private:
  Status start_replica(const ports::Loaded& loaded);
  void update_leader(Step& step);
  void step_down(Step& step, std::string_view reason);
  void halt(Step& step, std::string_view reason, const Error& refusal, const char* advice);
  void halt_outdated(Step& step);
  void release_early_requests(Step& step);
  raft::Index compare_state_hashes();
  void resync_from_leader(Step& step, raft::Index index);

  const LocalNodeOptions& options_;
  Prng& prng_;
  LocalMembership& membership_;
  WriteQueue& writes_;
  const DiskMonitor& disk_;
  gossip::Gossip& gossip_;
  std::unique_ptr<Replica> replica_;
  RequestForwarder forwarder_;
  std::unique_ptr<Leader> leader_;
  // Requests that arrived between the election and this leader's first own entry. Other nodes know
  // the leader before it is ready.
  std::deque<std::pair<NodeId, LeaderRequest>> early_requests_;
  LinkState link_;
  Instant first_leader_at_ = kNever;  // when this daemon first knew a leader
  bool is_shutting_down_ = false;
  Instant hand_over_deadline_ = kNever;
  bool outdated_ = false;  // the log contains entries that this version cannot read
  std::optional<StateHashCheck> leader_state_hash_;  // to compare once the tables reach its index
};

}  // namespace es::node
