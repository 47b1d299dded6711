#pragma once
// Round: what each part of the leader's control loop gets for one run.

#include <map>

#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::state {

struct Round {
  Draft& draft;
  const Liveness& liveness;
  Instant now;
  WallTime wall;  // only for timestamps and schedules
  Prng& prng;
  Instant wake = kNever;
  // When this leader first saw each node that is down in that state
  const std::map<NodeId, Instant>* down_times = nullptr;

  // Pre: the node is down.
  Instant down_since(NodeId node) const {
    return down_times != nullptr && down_times->contains(node) ? down_times->at(node) : now;
  }

  void wake_at(Instant at) { wake = earlier(wake, at); }
};

// Returns true if the node is down or gone, and so will not report that a task has stopped.
inline bool is_node_lost(const Round& round, NodeId id) {
  return !round.draft.node(id) || round.liveness.of(id) == NodeState::kDown;
}

}  // namespace es::state
