#pragma once
// Proposer: writes the leader's batches to the log, one at a time, and calls their completions.
//
// The leader replies only when the result is true for the whole cluster. Writes get their reply
// when their part of the batch is applied. Other results (errors, or nothing to do) are sent when a
// quorum has confirmed that this node was still the leader. If a part is refused, its requests get
// the refusal, or go into the next batch if no client would repeat them.

#include <cstdint>
#include <optional>
#include <vector>

#include "core/node/leader/batch.h"
#include "core/node/leader/completion.h"
#include "core/node/manager/replica.h"

namespace es::node {

// Delay after a refused change. This should never happen, but a change that would be refused again
// must not fill the disk.
constexpr Duration kRefusalDelay = milliseconds(500);

class Proposer {
 public:
  // `replica` leads, and outlives the proposer.
  explicit Proposer(Replica& replica) : replica_(replica), term_(replica.raft().term()) {}

  // Ends the delay after a refusal if it is over.
  void tick(Instant now) {
    if (now >= delayed_until_) delayed_until_ = kNever;
  }
  // A batch starts only if the log has room for it, so that accepted work can also be written.
  bool can_begin() const { return !batch_ && delayed_until_ == kNever && replica_.has_room(); }
  // Starts a batch, unless both lists are empty. Completions that become due together are called in
  // their order. Pre: can_begin().
  void begin(std::vector<state::Action> actions, Completions completions);
  // Proposes the parts that wait, with a time of at least `min_stamp`. Returns true if one was
  // dropped.
  bool advance(Step& step, WallTime min_stamp);
  // Handles applied entries and confirmed reads. Returns true if the tables refused a part.
  bool applied(Step& step, const ReplicaOutput& output);
  Instant next_deadline() const { return delayed_until_; }

 private:
  bool propose_parts(Step& step, WallTime min_stamp);
  void confirm_batch(Step& step);
  void complete(Step& step);

  Replica& replica_;
  uint64_t term_;
  uint64_t last_change_ = 0;
  std::optional<Batch> batch_;  // in flight
  Completions completions_;
  std::optional<uint64_t> confirmation_;  // Raft's read that confirms that this node still leads
  Instant delayed_until_ = kNever;  // no batch starts before: a part of the last one was refused
};

}  // namespace es::node
