#pragma once
// The response to GET /metrics (docs/guide/reference/metrics.md).

#include "services/daemon/api/backends.h"
#include "services/shared/http/message.h"

namespace es::daemon::api {

// Has the metrics of the host backend, of this node's tasks and, on the leader, of the cluster.
// Asks no other node, so Raft stays quiescent.
http::Response metrics_response(const Backends& backends);

}  // namespace es::daemon::api
