#pragma once
// VolumeSupervisor: the part of the control loop that advances moves, and chooses the nodes of
// mirrors (docs/internals/design/volumes.md#mirrors). It checks only volumes that move or are
// mirrored.

#include <map>
#include <set>

#include "core/base/backoff.h"
#include "core/state/round.h"
#include "core/volumes/moves.h"

namespace es::volumes {

// A move that has caught up waits at most this long until its target has the images of its tasks.
constexpr Duration kMoveImageTimeout = minutes(10);

class VolumeSupervisor {
 public:
  // Call these for changes of the tables and of the draft.
  void track(const VolumeCopy& copy);
  void mark_dirty() { is_dirty_ = true; }
  // A mirror has got a pass with changes. That matters only if its owner is lost.
  void note_pass() { is_dirty_ = is_dirty_ || has_lost_owner_; }

  // Returns the nodes whose tasks a move has begun or ceased to affect. Does nothing unless
  // something has changed, or next_deadline() has passed.
  std::set<NodeId> run(state::Round& round);
  Instant next_deadline() const { return deadline_; }

 private:
  void advance_move(state::Round& round, const VolumeCopies& copies);
  bool may_stop_tasks(state::Round& round, const VolumeCopies& copies);
  void reconcile_copies(state::Round& round, std::set<NodeId>& affected);
  void advance_drain(state::Round& round, const Node& node);

  // The moves that have failed since a node was drained.
  struct DrainRetries {
    std::map<NodeId, uint32_t> failures;  // by target
    // A move that fails late has copied much, and has stopped its tasks for a moment.
    Backoff backoff{seconds(2), minutes(30)};
    Instant due = kNever;
  };

  std::set<VolumeCopyId> watched_;
  std::map<VolumeMoveId, Instant> caught_up_at_;
  std::map<NodeId, DrainRetries> retries_;  // by drained node
  bool is_dirty_ = false;
  bool has_lost_owner_ = false;  // as of the last run
  Instant deadline_ = kNever;
};

}  // namespace es::volumes
