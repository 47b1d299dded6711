#pragma once
// The changes of the tables that need no action, but that the operator must know of.

#include <functional>
#include <optional>

#include "core/model/node.h"
#include "core/state/event.h"
#include "core/wire/problem_history.h"

namespace es::alerting {

// Returns the event for a failover, a node that was replaced, or an update that has gone back.
std::optional<wire::ProblemRecord> event_of(const state::Event& change,
                                            const std::function<NodeState(NodeId)>& liveness,
                                            const std::function<bool(NodeId)>& has_disk_error);

}  // namespace es::alerting
