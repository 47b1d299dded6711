#pragma once
// OrphanTracker: marks tasks as orphaned if their node will never report on them again, so that
// they can be replaced.

#include <map>

#include "core/orchestrator/round.h"

namespace es::orchestrator {

// A node that is down for this long is not expected back (SwarmKit: defaultNodeDownPeriod). The
// status message of orphaned tasks repeats the value.
constexpr Duration kNodeDownTimeout = hours(24);

class OrphanTracker {
 public:
  // Orphans the tasks of the node if it is gone, or down for too long.
  // A task that may resume is not orphaned, because nothing has replaced it.
  void orphan(Round& round, NodeId id);

  const std::map<NodeId, Instant>& down_times() const { return down_since_; }

 private:
  std::map<NodeId, Instant> down_since_;  // as this leader observed it
};

}  // namespace es::orchestrator
