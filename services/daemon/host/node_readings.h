#pragma once
// Reads this node's current use of its resources from the kernel.

#include "core/wire/readings.h"
#include "services/daemon/resources.h"

namespace es::daemon {

// Works outside a cluster, too. `with_tasks`: also read the cgroups of the containers that run, at
// most wire::kMaxTaskReadings of them.
wire::NodeReadings read_node(const Resources& node, bool with_tasks);

}  // namespace es::daemon
