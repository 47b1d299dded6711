#pragma once
// Summarises the tasks of a service for `status` and the dashboard, in a size that does not depend
// on their number.

#include <vector>

#include "core/model/task.h"
#include "services/api/backends.h"
#include "services/json/json_fwd.h"

namespace es::api {

// Counts the slots of one service that do not simply run, each by its newest task. Adds the members
// Pending, CrashLooping, Failed (no restart follows), Stranded (its node is down), Starting and
// Exited (with code 0) to `out`, each as {Count, Reason}, with the reason of the first such slot.
// A member whose count would be 0 is left out. `tasks` have their current status.
void put_slot_counts(json::Json& out, const std::vector<Task>& tasks,
                     const ClusterBackend& cluster);

// Returns ID, Name, Mode, Image, Running, Desired, Completed, the slot counts, and Update if there
// was one. Pre: this node is a manager.
json::Json service_summary(const Backends& backends, const Service& service);

}  // namespace es::api
