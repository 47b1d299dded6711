// What a manager does if its tables differ from the leader's (state_hash_log.h explains how this
// happens). Its tables are useless, because all new entries build on the leader's. It drops
// everything that it got from Raft, and heals like a manager whose disk lost its log: until it has
// the leader's whole log, it does not lead, and votes only for managers that have at least as much
// as it had.

#include "core/base/planted_bug.h"
#include "core/node/local_node.h"

namespace es::node {

// Accepts the check only from the board that this manager follows. Another board with the same
// identity may lead elsewhere.
void LocalNode::receive_state_hash_check(NodeId from, const StateHashCheck& message,
                                         uint64_t incarnation) {
  if (!replica_ || replica_->is_halted() || replica_->leads()) return;
  const LeaderIncarnation& leader = leader_incarnation_;
  const bool is_from_leader =
      leader.node == from && leader.incarnation == incarnation && leader.term == message.term;
  if (is_from_leader && message.term == replica_->raft().term()) leader_state_hash_ = message;
}

// Returns the index at which the tables are known to differ from the leader's; 0: none.
raft::Index LocalNode::compare_state_hashes() {
  if (replica_->leads() || leader_state_hash_->term != replica_->raft().term()) {
    leader_state_hash_.reset();
    return 0;
  }
  const StateHashLog::Comparison comparison =
      replica_->state_hashes().compare(leader_state_hash_->index, leader_state_hash_->state_hash);
  if (comparison == StateHashLog::Comparison::kNotYet) return 0;
  const uint64_t index = leader_state_hash_->index;
  leader_state_hash_.reset();
  return comparison == StateHashLog::Comparison::kDiffers && !ES_PLANTED(histories_not_compared)
             ? index
             : 0;
}

void LocalNode::resync_from_leader(Step& step, uint64_t index) {
  step.legacy_log(
      "this manager's state differs from the leader's, although both applied the log up to entry " +
      std::to_string(index) +
      ": the cluster was split in two, for example because a copied SD card voted while the "
      "network was cut. This manager discards its state and copies the leader's; changes made on "
      "this side of the split are lost");
  replica_->unquiesce(step);
  const ports::Loaded fresh = replica_->without_log();
  writes_.forget_raft();
  ports::Batch batch;
  batch.reset_log = true;
  batch.hard_state = fresh.hard_state;
  for (const auto& [name, value] : fresh.records) batch.records[name] = value;
  writes_.add(std::move(batch));
  forwarder_.refuse_all(
      step, unavailable("this manager is copying the leader's state; try again in a moment"));
  const Status restarted = restart_replica(fresh);
  ES_ASSERT(restarted.ok());  // an empty log is always valid
}

}  // namespace es::node
