#pragma once
// Invariants: properties that must hold after every step of every run. Raft's properties are
// checked over all entries ever committed and all leaders ever elected; the cluster's over the
// tables and the containers. The cost of a check grows with what the step changed.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/state/tables.h"
#include "tests/sim/board.h"
#include "tests/sim/dependency_invariants.h"
#include "tests/sim/device_invariants.h"
#include "tests/sim/schedule_invariants.h"
#include "tests/sim/tables_hash.h"
#include "tests/sim/volume_invariants.h"

namespace es::sim {

// How long the leader's status of a node (ready or down) may be wrong while nothing else changes.
// Must exceed the time that the leader takes to notice a dead node
// (core/node/leader/node_liveness.h).
constexpr Duration kMaxLivenessLag = seconds(15);

// Returns true if the task moves its slot to another node, and the old task still has to run.
bool is_taking_over(const state::Tables& tables, const Task& task);

class Invariants {
 public:
  // Call it after each step of `board`.
  void check(Board& board, Instant now);
  // Compares the leader's node statuses with the boards' true state. Call it now and then.
  void check_liveness(const std::vector<std::unique_ptr<Board>>& boards, World& world);
  // Each part of the LAN has one holder, 5 s after the last change. Call it now and then.
  void check_floating_address(const std::vector<std::unique_ptr<Board>>& boards, World& world);
  // A restored cluster has a new Raft log, and its tasks are back in the state of the backup.
  void begin_restored_cluster(WallTime restored_at);
  void found_survivors(const std::vector<const Board*>& found) { volumes_.restored(found); }
  // Whether the board is up, and has heard of the last restore.
  bool is_current(const Board& board) const {
    return board.is_up() && board.node()->membership().restored_at == restored_at_;
  }
  const std::string& violation() const { return violation_; }

 private:
  // The checked state of one manager's tables.
  struct Copy {
    const node::Replica* replica = nullptr;
    uint64_t generation = 0;
    uint64_t index = 0;
    TablesHash rows;
  };
  struct Seen {
    uint64_t term = 0;
    uint64_t last_index = 0;
    uint64_t last_term = 0;
    uint64_t checked = 0;  // entries up to this index were compared
    bool led = false;
  };

  void check_raft(const Board& board);
  void check_log(const Board& board, Seen& seen);
  void check_committed(const Board& board);
  void check_tables(const Board& board, const std::vector<state::Event>& events);
  using Allocation = std::pair<std::string_view, uint32_t>;
  static std::vector<Allocation> allocations_of(const Task& task);
  static std::vector<Allocation> allocations_of(const Service& service);
  static std::vector<Allocation> allocations_of(const es::Node& node);
  template <class Object>
  void claim(const Object& object);
  template <class Object>
  void release(const Object& object);
  void check_state(const Board& board, const std::vector<state::Event>& events, bool whole);
  void check_task(const Task& task);
  void check_node(const state::Tables& tables, NodeId id);
  void check_slot(const Board& board, const Task& task);
  void check_reservations(const Board& board);
  void check_queues(const Board& board);
  void report_violation(std::string what);

  std::map<uint64_t, NodeId> leader_of_term_;                    // Election Safety
  std::map<uint64_t, std::pair<uint64_t, uint64_t>> committed_;  // index -> (term, hash)
  // (index, term) -> hash: Log Matching
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> entries_;
  std::map<NodeId, Seen> seen_;
  // by node: its committed entries up to here were compared
  std::map<NodeId, uint64_t> checked_up_to_;
  std::map<size_t, Copy> copies_;           // by board
  std::map<uint64_t, uint64_t> tables_at_;  // index -> hash of the tables there
  std::map<size_t, uint64_t> runtime_changes_;
  std::map<Allocation, Uint128> owners_;
  std::map<TaskId, TaskState> observed_;  // the last state seen; it must never go back
  uint64_t newest_term_ = 0;
  // the leader's term at the last check; 0: there was no single leader
  raft::Term leader_term_ = 0;
  Instant leader_since_;
  std::map<const Board*, Instant> without_leader_at_;  // when the board last had no leader
  std::map<const Board*, Instant> floating_doubts_;    // since when it sees no holder, or a second
  WallTime restored_at_;
  VolumeInvariants volumes_;
  ScheduleInvariants schedules_;
  DependencyInvariants dependencies_;
  DeviceInvariants devices_;
  std::string violation_;
};

// Returns true if a slot of the service may have two tasks that run, by its settings or in a release.
bool may_start_first(const ServiceSpec& spec);

}  // namespace es::sim
