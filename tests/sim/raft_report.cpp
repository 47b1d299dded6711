// The counters of a run of the Raft simulator.

#include <string>

#include "tests/sim/raft_sim.h"

namespace es::sim {

RaftSimReport& RaftSimReport::operator+=(const RaftSimReport& other) {
  committed += other.committed;
  elections += other.elections;
  crashes += other.crashes;
  corruptions += other.corruptions;
  lies += other.lies;
  snapshots_installed += other.snapshots_installed;
  changes += other.changes;
  reads_confirmed += other.reads_confirmed;
  quiescences += other.quiescences;
  quiescent_faults += other.quiescent_faults;
  lost_quorums += other.lost_quorums;
  return *this;
}

std::string RaftSimReport::summary() const {
  return "committed " + std::to_string(committed) + ", elections " + std::to_string(elections) +
         ", crashes " + std::to_string(crashes) + ", corruptions " + std::to_string(corruptions) +
         ", lies " + std::to_string(lies) + ", snapshots " + std::to_string(snapshots_installed) +
         ", changes " + std::to_string(changes) + ", reads " + std::to_string(reads_confirmed) +
         ", quiescences " + std::to_string(quiescences) + ", faults in them " +
         std::to_string(quiescent_faults) + ", lost quorums " + std::to_string(lost_quorums);
}

}  // namespace es::sim
