#pragma once
// RaftSim: a cluster of Raft nodes alone, with one seed. First come all kinds of faults: lost,
// duplicated and reordered messages, cuts, slow, failing and lying disks, power loss before and
// after an unreported write, corruption, membership changes, transfers, and messages with
// impossible numbers. Then everything works again, and the cluster must agree. Some runs have idle
// periods, so that faults hit a quiescent group. The same seed gives the same trace hash on every
// machine.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "core/raft/raft.h"
#include "tests/sim/fast_hash.h"
#include "tests/sim/raft_disk.h"
#include "tests/sim/raft_safety.h"

namespace es::sim {

struct RaftSimOptions {
  uint64_t seed = 0;
  int voters = 3;
  int spare_nodes = 2;  // machines that membership changes may add
  int steps = 3000;     // with faults
  bool pre_vote = true;
  bool check_quorum = true;
  bool quiescence = false;  // nodes allow it, and the run has idle periods
};

struct RaftSimReport {
  std::string violation;  // empty: every property held and the cluster converged
  uint64_t trace_hash = 0;
  // Counters of what happened. They show that the run has exercised these paths.
  uint64_t committed = 0;
  uint64_t elections = 0;
  uint64_t crashes = 0;
  uint64_t corruptions = 0;
  uint64_t lies = 0;  // disks that lost entries after they reported them as durable
  uint64_t snapshots_installed = 0;
  uint64_t changes = 0;
  uint64_t reads_confirmed = 0;
  uint64_t quiescences = 0;       // idle periods after which a leader and its peers were quiescent
  uint64_t quiescent_faults = 0;  // faults that were injected while they still were
  // Runs in which a majority needs nodes that lost entries, so that no leader may be elected
  uint64_t lost_quorums = 0;

  // Adds the counters of another run.
  RaftSimReport& operator+=(const RaftSimReport& other);
  std::string summary() const;
};

// Chooses the options of the cluster for a seed.
RaftSimOptions raft_sim_options(uint64_t seed);

class RaftSim {
 public:
  explicit RaftSim(const RaftSimOptions& options);
  RaftSimReport run();

 private:
  struct Node {
    std::optional<raft::Raft> raft;
    RaftDisk disk;
  };

  void boot(raft::PeerId id, const raft::Restored& restored);
  void process_output(raft::PeerId id);
  void apply_output(raft::PeerId id, raft::Output output);
  void complete_write(raft::PeerId id, bool fails);
  void deliver(size_t position, bool keep);
  raft::PeerId any_node() { return 1 + prng_.below(nodes_.size()); }
  raft::PeerId any_leader();

  // raft_quiescence.cpp
  bool is_group_quiescent() const;
  bool idle_until_quiescent();
  void quiescence_step();
  void check_quiescence();

  void random_step();
  void inject_network_fault();
  void inject_node_fault(raft::PeerId id);
  void inject_disk_fault(raft::PeerId id);
  void send_request(raft::PeerId id);
  void corrupt_entry(raft::PeerId id);
  bool may_lose_entries(raft::PeerId id) const;
  void lose_unsynced_entries(raft::PeerId id);
  void corrupt_term();
  void compact(raft::PeerId id);

  void recover();
  bool nobody_can_win() const;
  void recovery_round();
  bool converged() const;
  std::string states() const;
  void report_violation(std::string what);

  RaftSimOptions options_;
  Prng prng_;
  std::map<raft::PeerId, Node> nodes_;
  std::vector<raft::Message> network_;
  std::set<std::pair<raft::PeerId, raft::PeerId>> cuts_;
  RaftSafety safety_;
  std::map<uint64_t, raft::Index> reads_;  // by context: the commit index when the read began
  uint64_t next_context_ = 1;
  uint64_t next_write_ = 1;
  bool recovering_ = false;
  FastHash trace_;
  RaftSimReport report_;
};

}  // namespace es::sim
