#pragma once
// Information about the cluster that is not in the tables, for several resources.

#include "core/model/service.h"
#include "core/model/task.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/api/documents/documents.h"

namespace es::daemon::api {

// Returns how many managers Raft has, and how many of them are reachable; zeros without tables.
std::pair<size_t, size_t> count_managers(const ClusterBackend& cluster);

Json tls_info(const ClusterBackend& cluster);
NodeView node_view(const Backends& backends, const Node& node);

// Returns a warning if the loss of one manager would cost the quorum; empty: none is needed. One
// manager is normal for one or two boards.
struct FaultToleranceWarning {
  std::string text;
  std::string advice = {};  // the command that the text recommends, if any
};
FaultToleranceWarning fault_tolerance_warning(const Backends& backends);

// Returns the current status of a task. `self` is this node. For tasks of other nodes, this is the
// reported status in the tables. For its own tasks, this node uses its own observation: a status
// from before its start may be outdated, so the task counts as assigned until the node has observed
// it. A task that is_interrupted() counts as starting.
TaskStatus current_status(const Backends& backends, NodeId self, const Task& task);
Json task_view(const Backends& backends, NodeId self, const Task& task);

// ServiceStatus: the number of tasks that run, that should run, and, for jobs, that have completed.
// CrashLoopingTasks, which Docker does not have, is present only if there are some.
Json service_status(const Backends& backends, const Service& service);

// The states of all nodes, for the rules of the core. Pre: this node is a manager.
state::Liveness liveness_of(const ClusterBackend& cluster);
// The same, with the host paths that the nodes have reported in `readings`.
state::Liveness liveness_of(const ClusterBackend& cluster, const wire::ReadingsByNode& readings);

// Gets the readings, with the tasks, of this node and of all that answer in time.
void collect_all_readings(const Backends& backends, std::function<void(wire::ReadingsByNode)> done,
                          Duration timeout = seconds(2));

}  // namespace es::daemon::api
