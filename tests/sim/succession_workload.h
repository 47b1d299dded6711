#pragma once
// SuccessionWorkload: boards die, technicians put spares in, and old boards come back, during the faults
// and after them. It checks the promises of docs/internals/design/consensus.md#node-names. The
// invariants of volumes and devices show that no data is lost by it.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace es::sim {

class SuccessionWorkload {
 public:
  // Returns the labels that the cluster of this seed begins with.
  static Labels cluster_labels(uint64_t seed);

  SuccessionWorkload(Cluster& cluster, uint64_t seed) : cluster_(cluster), prng_(seed) {}

  // Call this before the faults. Labels the boards, and creates services with data and devices.
  void start();
  // Call this once a second during the faults.
  void step();
  // Call this when the faults have ended. Replaces one more board. Returns what is wrong; empty: nothing.
  std::string finish();

 private:
  void add_service(const std::string& name, Labels labels, std::vector<Mount> mounts);
  Board& add_spare(const Board& old, NodeRole token);
  // Returns the board whose node has this name now, or null.
  Board* holder_of(const std::string& name);
  void check_nodes();
  // These return what is wrong.
  std::string settle();
  std::string replace_for_good();

  Cluster& cluster_;
  Prng prng_;
  std::vector<std::string> names_;
  std::set<const Board*> worker_spares_;
  std::map<NodeId, Instant> last_ready_;    // of each node that a leader has ever listed
  std::map<NodeId, Instant> last_overdue_;  // when it had last been away for the whole delay
  std::set<NodeId> succeeded_;
  Version last_version_;
  std::string violation_;
};

}  // namespace es::sim
