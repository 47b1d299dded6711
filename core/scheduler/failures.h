#pragma once
// FailureTracker: remembers where services failed recently. A node on which one spec of a service
// failed often is chosen last (SwarmKit: manager/scheduler/nodeinfo.go). The list is in the
// leader's memory, so a new leader starts with an empty one.

#include <compare>
#include <deque>
#include <map>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/meta.h"
#include "core/state/draft.h"

namespace es::scheduler {

// From this many failures within kFailureWindow on, a node is chosen last (SwarmKit: maxFailures).
constexpr size_t kFailureThreshold = 5;
// Bounds the memory for one service and node. Must be at least kFailureThreshold.
constexpr size_t kMaxCountedFailures = 64;
// As in SwarmKit (monitorFailures).
constexpr Duration kFailureWindow = minutes(5);

class FailureTracker {
 public:
  // Records the tasks that become failed or rejected in the draft.
  void observe(const state::Draft& draft, Instant now);

  // Failures of this spec of the service on the node within the window before `now`:
  // kMaxCountedFailures at most.
  size_t count(ServiceId service, Version spec_version, NodeId node, Instant now) const;

 private:
  struct Key {
    ServiceId service;
    Version spec_version;
    NodeId node;

    auto operator<=>(const Key&) const = default;
  };

  void prune(Instant now);

  std::map<Key, std::deque<Instant>> by_key_;  // the last kMaxCountedFailures of each
  Instant next_prune_{0};
};

}  // namespace es::scheduler
