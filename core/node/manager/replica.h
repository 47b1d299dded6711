#pragma once
// Replica: a manager's copy of the replicated tables, and its part in keeping all copies equal. It
// connects Raft, the tables and the disk. It makes no decisions about the cluster; the leader does
// (leader.h).

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/node/manager/state_hash_log.h"
#include "core/node/step.h"
#include "core/node/storage/write_queue.h"
#include "core/ports/store.h"
#include "core/raft/raft.h"
#include "core/state/bounds.h"
#include "core/state/tables.h"

namespace es::node {

// A tick of Raft. The timeouts below replace a silent leader within 0.75 to 1.5 s. An idle group
// quiesces after three seconds, and then relies on gossip (quiescence.h).
constexpr Duration kRaftTickInterval = milliseconds(150);
constexpr int kElectionTicks = 5;
constexpr int kHeartbeatTicks = 2;
// The tick while Raft is quiescent. It sets the idle traffic of Raft; gossip and sessions detect
// failures meanwhile (docs/internals/design/consensus.md#quiescence).
constexpr Duration kQuiescentTickInterval = seconds(10);

// Limits for the log in memory since the last snapshot, and for one entry (a whole change).
constexpr size_t kMaxLogBytes = 8u << 20;
constexpr size_t kMaxEntryBytes = state::kMaxChangeBytes + 1024;

// Limit for a snapshot: the tables with everything that results from commands. A larger one is not
// sent. Must exceed state::kMaxStateBytes, up to which commands are accepted.
constexpr size_t kMaxSnapshotBytes = 4 * state::kMaxStateBytes;

// A snapshot is taken when the log since the last one exceeds either limit. This bounds memory,
// disk space and the time of a restart.
constexpr size_t kSnapshotEntries = 1'000;
constexpr size_t kSnapshotBytes = 1u << 20;
// A large state is written less often, because a busy cluster would write little else: the limits
// grow with the last snapshot, up to this factor.
constexpr size_t kMaxSnapshotFactor = 4;
static_assert(kMaxSnapshotFactor * kSnapshotBytes < kMaxLogBytes);
// How much of the log stays in memory behind a snapshot, so that a manager that is a little behind
// needs no snapshot.
constexpr size_t kTrailingEntries = 1'000;
constexpr size_t kTrailingBytes = 1u << 20;

// An entry that was applied to the tables. They may have refused its change.
struct AppliedEntry {
  raft::Index index = 0;
  state::ChangeId id;
  std::optional<Error> refused;
};

struct ReplicaOutput {
  std::vector<AppliedEntry> applied;
  std::vector<state::Event> events;  // what changed in the tables, in order
  bool restored = false;             // the tables were replaced as a whole
  std::vector<raft::ReadResult> reads;
  raft::Index diverged = 0;  // see raft::Output
  bool soft_state_changed = false;
};

// The simulator uses small limits, so that rare cases become common.
struct ReplicaBounds {
  size_t snapshot_entries = kSnapshotEntries;
  size_t snapshot_bytes = kSnapshotBytes;
  size_t trailing_entries = kTrailingEntries;
  uint32_t feature_level = kFeatureLevel;  // a test may run another version
};

class Replica {
 public:
  // `loaded`: the content of the disk; empty for a new manager. Errors: kCorrupt; kUnsupported for
  // data from before kMinFeatureLevel.
  static Result<std::unique_ptr<Replica>> start(uint64_t raft_id, uint64_t seed,
                                                const ports::Loaded& loaded,
                                                const ReplicaBounds& bounds = {});

  // Returns what the first manager of a cluster needs on disk: a snapshot with the first objects.
  static ports::Batch first_batch(uint64_t raft_id, const state::Change& first_objects);

  // Returns the tables at the end of the log on this disk, including uncommitted entries. Errors:
  // kCorrupt, kUnsupported.
  static Result<state::Tables> tables_on(const ports::Loaded& loaded);
  // Returns what `raft_id` needs on disk to start as the only member with these tables. `loaded`:
  // the previous content of the disk.
  static ports::Batch only_member_batch(uint64_t raft_id, const state::Tables& tables,
                                        const ports::Loaded& loaded);

  void receive(NodeId from, const SocketAddress& address, const raft::Message& message);
  // See Raft::peer_lost and Raft::bulk_lost.
  void peer_lost(NodeId node);
  void bulk_lost(NodeId node);
  void tick(Instant now);

  // Errors: those of Raft::propose; kInvalid if the change can never be written, or if another
  // manager could not read it.
  Result<raft::Index> propose(const state::Change& change);
  // Returns true if the log has room for any change.
  bool has_room() const {
    return raft_.log().bytes() + kMaxEntryBytes + raft::kEntryOverheadBytes <= kMaxLogBytes;
  }
  raft::Raft& raft() { return raft_; }
  const raft::Raft& raft() const { return raft_; }
  const state::Tables& tables() const { return tables_; }
  const StateHashLog& state_hashes() const { return state_hashes_; }
  raft::Index applied_index() const { return applied_; }
  // Approximate size of a snapshot taken now.
  size_t state_bytes() const {
    return static_cast<size_t>(
        std::max<int64_t>(0, static_cast<int64_t>(snapshot_bytes_) + grown_bytes_));
  }

  // Executes what Raft requests, until it requests nothing more.
  ReplicaOutput pump(Step& step, WriteQueue& writes);

  // Ends quiescence and notifies the other managers. Call it before this replica is halted or
  // replaced.
  void unquiesce(Step& step);

  Instant next_deadline() const;

  // Where a member of Raft can be reached. Addresses that this node has learned are newer than
  // those in the tables.
  std::optional<wire::ManagerAddress> address_of(uint64_t raft_id) const;
  std::optional<uint64_t> raft_id_of(NodeId node) const;
  // PeerDiscovery has learned where a manager is.
  void add_address(const wire::ManagerAddress& manager) { addresses_[manager.raft_id] = manager; }
  // All managers in the tables, including this one.
  std::vector<wire::ManagerAddress> managers() const;

  bool leads() const { return !halted_ && raft_.role() == raft::Role::kLeader; }
  std::optional<wire::ManagerAddress> leader() const;
  // The disk failed. This replica no longer receives, sends or writes anything, and knows no
  // leader. When the disk works again, a new replica is created from its content.
  void halt() { halted_ = true; }
  // Returns what a disk would contain that lost all of this replica's log and tables.
  ports::Loaded without_log() const;
  bool is_halted() const { return halted_; }
  // The log or the snapshot contains something that only a newer version can read. This replica is
  // halted right before it, and continues from there after the node was updated.
  bool is_outdated() const { return outdated_; }
  uint32_t feature_level() const { return bounds_.feature_level; }
  // So much waits for the disk that the leader starts nothing new.
  bool is_backed_up() const { return backed_up_; }
  // The disk has finished the Raft batch with this number.
  void write_done(uint64_t raft_batch, const Status& status);

 private:
  Replica(raft::Raft raft) : raft_(std::move(raft)) {}

  void send(Step& step, std::vector<raft::Message>& messages) const;
  void persist(raft::Persist batch, WriteQueue& writes);
  Status restore_tables(std::string_view snapshot);
  bool apply(const raft::Entry& entry, ReplicaOutput& out);
  void apply(raft::Index index, const state::Change& change, ReplicaOutput& out);
  void halt_outdated();
  void log_raft_anomalies(Step& step, const raft::Output& raft_out) const;
  void log_leader_change(Step& step);
  // Returns the node ID of a member of Raft, or its Raft ID if the node is unknown.
  std::string name_of(raft::PeerId peer) const;
  void reset_snapshot_counters(size_t snapshot_bytes);
  void compact_if_long(Step& step, const WriteQueue& writes);
  // This node is the only voter, leads, and has no learners. Raft then needs no ticks, so the board
  // may sleep.
  bool is_sole_member() const;

  raft::Raft raft_;
  ReplicaBounds bounds_;
  state::Tables tables_;
  StateHashLog state_hashes_;
  raft::Index applied_ = 0;
  size_t applied_bytes_ = 0;  // since the last snapshot
  size_t applied_entries_ = 0;
  size_t snapshot_bytes_ = 0;  // of the last one
  int64_t grown_bytes_ = 0;    // how much the tables have grown since, roughly
  void learn_address(NodeId node, const SocketAddress& address, uint64_t raft_id);

  std::map<uint64_t, wire::ManagerAddress> addresses_;  // not from the tables
  Instant last_tick_ = Instant{} - kRaftTickInterval;
  std::pair<raft::PeerId, raft::Term> logged_leader_{raft::kNoPeer, 0};
  bool was_quiescent_ = false;  // after the last call of tick()
  bool backed_up_ = false;
  bool halted_ = false;
  bool outdated_ = false;
};

// Name of the record about entries that were corrupt on disk.
constexpr const char* kLostRecord = "raft/lost";

}  // namespace es::node
