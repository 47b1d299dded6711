#pragma once
// Gathers what the planner needs from this node, from registries and from other nodes.

#include <functional>
#include <memory>

#include "core/planner/release_inputs.h"
#include "services/daemon/api/call.h"
#include "services/shared/schema/stack.h"

namespace es::daemon::api {

// Has the images chosen, resolves them, and lists the volumes. Then calls `done`, unless it has
// responded with an error. Pre: this node is a manager.
void gather_inputs(const CallPtr& call, schema::ReleaseRequest request,
                   std::function<void(const std::shared_ptr<planner::ReleaseInputs>&)> done);

planner::PlanTools plan_tools();

}  // namespace es::daemon::api
