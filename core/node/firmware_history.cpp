// What a manager does if its tables differ from the leader's (history.h explains how this happens).
// Its tables are useless, because all new entries build on the leader's. It drops everything that
// it got from raft, and heals like a manager whose disk lost its log: until it has the leader's
// whole log, it does not lead, and votes only for managers that have at least as much as it had.

#include "core/base/planted_bug.h"
#include "core/node/local_node.h"

namespace es::node {

// Accepts the note only from the board that this manager follows. Another board with the same
// identity may lead elsewhere.
void LocalNode::receive_history_note(NodeId from, const HistoryNote& message, uint64_t incarnation) {
  if (!replica_ || replica_->is_halted() || replica_->leads()) return;
  const LeadersStart& leader = leaders_start_;
  const bool is_the_leaders =
      leader.node == from && leader.incarnation == incarnation && leader.term == message.term;
  if (is_the_leaders && message.term == replica_->raft().term()) leaders_history_ = message;
}

// Returns the index at which the tables are known to differ from the leader's; 0: none.
raft::Index LocalNode::compare_histories() {
  if (replica_->leads() || leaders_history_->term != replica_->raft().term()) {
    leaders_history_.reset();
    return 0;
  }
  const History::Finding finding =
      replica_->history().compare(leaders_history_->index, leaders_history_->history);
  if (finding == History::Finding::kNotYet) return 0;
  const uint64_t index = leaders_history_->index;
  leaders_history_.reset();
  return finding == History::Finding::kDiffers && !ES_PLANTED(histories_not_compared) ? index : 0;
}

void LocalNode::begin_anew(Step& step, uint64_t index) {
  step.log(
      "this manager's state differs from the leader's, although both applied the log up to entry " +
      std::to_string(index) +
      ": the cluster was split in two, for example because a copied SD card voted while the "
      "network was cut. This manager "
      "discards its state and copies the leader's; changes made on this side of the split are "
      "lost");
  replica_->wake_group(step);
  const ports::Loaded fresh = replica_->without_log();
  writes_.forget_raft();
  ports::Batch batch;
  batch.reset_log = true;
  batch.hard_state = fresh.hard_state;
  for (const auto& [name, value] : fresh.facts) batch.facts[name] = value;
  writes_.add(std::move(batch));
  desk_.refuse_all(
      step, unavailable("this manager is copying the leader's state; try again in a moment"));
  const Status restarted = restart_replica(fresh);
  ES_ASSERT(restarted.ok());  // an empty log is always valid
}

}  // namespace es::node
