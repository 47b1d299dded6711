#pragma once
// Cluster: a whole simulated cluster with one seed. Scenario files and the seed runner drive it;
// all decisions in it come from the real code of core/.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/board.h"
#include "tests/sim/invariants.h"
#include "tests/sim/upgrades.h"

namespace es::sim {

struct ClusterOptions {
  uint64_t seed = 1;
  NetworkOptions network;
  Duration sync_time = milliseconds(1);
  // Small bounds make rare paths common.
  node::ReplicaBounds bounds = {};
  size_t max_store_queue = Disk::kMaxQueue;
  NetworkPlan network_plan = {};
  Labels labels = {};  // of the cluster
};

class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options);

  // The first board creates the cluster. Each later one joins with this secret, or with the first
  // secret of its role if none is given. Returns at once: call run() until the board has joined.
  Board& add(const std::string& name, NodeDescription description, NodeRole role,
             NodeAvailability availability = NodeAvailability::kActive, std::string ip = {},
             std::string secret = {});
  // Adds a board with a copy of another board's card. It has no power yet.
  Board& copy(const Board& original, const std::string& name, std::string ip = {});
  // Adds a board that restores these tables of a backup, and leads the cluster from now on.
  Board& add_restored(const std::string& name, NodeDescription description,
                      const state::Tables& saved);
  // Tells the invariants which boards a restore has found. The data of the others comes from the backup.
  void found_survivors(const std::vector<const Board*>& found) {
    invariants_.found_survivors(found);
  }
  ScriptedUpgrades& upgrades() { return upgrades_; }
  Board& board(size_t index) { return *boards_[index]; }
  // The newest board with that name, or null.
  Board* find(const std::string& name);
  size_t size() const { return boards_.size(); }

  void run(Duration time);
  // Returns false if `time` passes before `condition` holds.
  bool run_until(Duration time, const std::function<bool()>& condition);
  World& world() { return *world_; }

  // Null if there is no leader. If two boards act as leader, the one with the higher term. Boards
  // that have not heard of the last restore do not count, here and in tables().
  Board* leader();
  // The leader's tables, else those of any manager that is up, else null.
  const state::Tables* tables();
  // Sends the command to the leader and waits for the result. Errors: those of the command;
  // kUnavailable without a leader for 10 s; kTimeout.
  Result<orchestrator::CommandResult> command(orchestrator::Command command);

  // Boards that are no longer members (removed, or with an empty card) ask the leader to admit them
  // again, in their first role.
  void readmit();
  // Whether one of the boards has this node id now.
  bool has(NodeId id) const;

  void kill_daemon(Board& board);
  void power_off(Board& board);
  void start(Board& board);
  // The board loses its power and comes back later with another address.
  void readdress(Board& board, const std::string& ip) { board.move(ip); }
  void cut(Board& board);
  void heal();

  // The first invariant that was broken; empty: none. run() checks them after every step.
  const std::string& violation() const {
    return invariants_.violation().empty() ? upgrades_.violation() : invariants_.violation();
  }
  uint64_t trace_hash() const { return world_->trace.value(); }

 private:
  Board& make(const std::string& name, NodeDescription description, NodeRole role, std::string ip);
  void check_invariants();

  ClusterOptions options_;
  Prng prng_;
  std::unique_ptr<World> world_;
  std::vector<std::unique_ptr<Board>> boards_;
  std::vector<NodeRole> first_roles_;  // of the boards
  JoinSecrets secrets_;
  Invariants invariants_;
  ScriptedUpgrades upgrades_{*world_, boards_};
  Instant next_liveness_check_;
};

}  // namespace es::sim
