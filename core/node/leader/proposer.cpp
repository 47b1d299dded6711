#include "core/node/leader/proposer.h"

#include <algorithm>
#include <utility>

namespace es::node {

void Proposer::begin(std::vector<state::Action> actions, Completions completions) {
  if (actions.empty() && completions.empty()) return;
  batch_.emplace(std::move(actions));
  completions_ = std::move(completions);
}

bool Proposer::advance(Step& step, WallTime min_stamp) {
  if (!batch_) return false;
  const bool dropped = propose_parts(step, min_stamp);
  confirm_batch(step);
  complete(step);
  return dropped;
}

bool Proposer::applied(Step& step, const ReplicaOutput& output) {
  if (!batch_) return false;
  bool refused = false;
  for (const AppliedEntry& entry : output.applied) {
    if (entry.id.origin != step.self || !batch_->applied(entry.id.sequence, entry.refused) ||
        !entry.refused)
      continue;
    step.log("leader").error("a change was refused", {{"error", *entry.refused}});
    delayed_until_ = step.now + kRefusalDelay;
    refused = true;
  }
  for (const raft::ReadResult& read : output.reads) {
    if (!confirmation_ || read.context != *confirmation_) continue;
    confirmation_.reset();
    if (read.confirmed) batch_->confirm();
  }
  complete(step);
  return refused;
}

// If there is no room, or leadership is being transferred, which may fail, the next step tries
// again.
bool Proposer::propose_parts(Step& step, WallTime min_stamp) {
  bool dropped = false;
  while (state::Change* change = batch_->next()) {
    // A sequence number never repeats, even if this node led before, because its upper half is the
    // term.
    change->id = {step.self, (term_ << 32) | ++last_change_};
    change->stamped_at = std::max(step.wall, min_stamp);
    change->commit_index = replica_.raft().commit_index();
    const auto proposed = replica_.propose(*change);
    if (proposed.ok()) {
      batch_->proposed();
      continue;
    }
    if (proposed.error().code != Errc::kInvalid || !batch_->drop_next(proposed.error())) break;
    step.log("leader").error("dropped a change", {{"error", proposed.error()}});
    delayed_until_ = step.now + kRefusalDelay;
    dropped = true;
  }
  return dropped;
}

// Results that needed no write are true if this node still leads. A quorum is asked once for all of
// them (thesis §6.4).
void Proposer::confirm_batch(Step& step) {
  if (confirmation_ || !batch_->is_empty() || batch_->is_finished()) return;
  const uint64_t context = step.prng.next();
  if (replica_.raft().read(context).ok()) confirmation_ = context;
}

void Proposer::complete(Step& step) {
  if (!batch_->take_progress()) return;
  for (Completion& completion : std::exchange(completions_, {})) {
    if (const std::optional<Status> outcome = batch_->outcome(completion.objects))
      completion.done(step, *outcome);
    else
      completions_.push_back(std::move(completion));
  }
  if (!batch_->is_finished()) return;
  ES_ASSERT(completions_.empty());
  batch_.reset();
}

}  // namespace es::node
