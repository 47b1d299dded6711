#pragma once
// Summarises the tasks of a service for `status` and the dashboard, in a size that does not depend
// on their number.

#include <vector>

#include "core/model/task.h"
#include "services/daemon/api/backends.h"
#include "services/shared/schema/overview.h"

namespace es::daemon::api {

// Counts the slots of one service that do not simply run. `tasks` have their current status.
void count_slots(schema::ServiceOverview& out, const std::vector<Task>& tasks,
                 const ClusterBackend& cluster);

// Pre: this node is a manager.
schema::ServiceOverview service_overview(const Backends& backends, const Service& service);

}  // namespace es::daemon::api
