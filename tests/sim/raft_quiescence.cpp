// The idle periods of the Raft simulator, and the faults that hit a quiescent group.

#include <algorithm>

#include "tests/sim/raft_sim.h"

namespace es::sim {
namespace {

// Ticks of an idle period. Enough for an election and the idle heartbeats after it.
constexpr int kMaxIdleRounds = 60;

}  // namespace

// Whether a leader and all other members of its configuration are quiescent.
bool RaftSim::is_group_quiescent() const {
  return std::ranges::any_of(nodes_, [&](const auto& one) {
    const std::optional<raft::Raft>& leader = one.second.raft;
    if (!leader || leader->role() != raft::Role::kLeader || !leader->is_quiescent()) return false;
    return std::ranges::all_of(nodes_, [&](const auto& other) {
      const std::optional<raft::Raft>& peer = other.second.raft;
      return !raft::is_member(leader->config(), other.first) || (peer && peer->is_quiescent());
    });
  });
}

// Lets time pass without requests and new faults. Returns true if the group has quiesced.
bool RaftSim::idle_until_quiescent() {
  for (int round = 0; round < kMaxIdleRounds && !is_group_quiescent(); ++round) {
    for (auto& [id, node] : nodes_) {
      if (!node.raft) continue;
      node.raft->allow_quiescence(true);
      while (node.disk.busy()) complete_write(id, false);
      node.raft->tick();
      process_output(id);
    }
    // The messages of this tick, and their replies.
    for (int hop = 0; hop < 4; ++hop) {
      for (size_t left = network_.size(); left > 0; --left) deliver(0, false);
    }
  }
  return is_group_quiescent();
}

// Sometimes repairs the cluster, lets it quiesce, and injects a fault. The owner's failure detector
// is unreliable: it may report a healthy leader, and miss a lost one.
void RaftSim::quiescence_step() {
  if (!prng_.chance(1, 300)) return;
  cuts_.clear();
  for (auto& [id, node] : nodes_) {
    if (!node.raft) boot(id, node.disk.read());
  }
  if (!idle_until_quiescent()) return;
  ++report_.quiescences;
  for (uint64_t faults = prng_.below(4); faults > 0; --faults) {
    if (is_group_quiescent()) ++report_.quiescent_faults;
    const raft::PeerId id = prng_.chance(1, 3) ? any_leader() : any_node();
    const uint64_t what = prng_.below(4);
    if (what == 0) {
      inject_network_fault();
    } else if (what == 1) {
      inject_node_fault(id);
    } else if (std::optional<raft::Raft>& raft = nodes_[id].raft) {
      if (what == 2)
        raft->report_leader_unreachable();
      else
        raft->allow_quiescence(false);
      process_output(id);
    }
  }
}

// Pre: the cluster has converged. A node that was removed without learning it campaigns for ever,
// and each of its requests wakes the group.
void RaftSim::check_quiescence() {
  if (idle_until_quiescent()) return;
  const raft::Configuration& config = nodes_[any_leader()].raft->config();
  const bool is_disturbed = std::ranges::any_of(nodes_, [&](const auto& one) {
    return !raft::is_member(config, one.first) && one.second.raft->may_campaign();
  });
  if (!is_disturbed) report_violation("an idle group does not quiesce" + states());
}

}  // namespace es::sim
