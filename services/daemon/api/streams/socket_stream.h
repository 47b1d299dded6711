#pragma once
// Joins the connection of a client, or a job, to a stream of a node.

#include <string>

#include "platform/linux/loop/jobs.h"
#include "services/daemon/api/call.h"

namespace es::daemon::api {

// Responds with status 101 once `node` has accepted the stream; the client must send nothing before.
// An error has `subject` before its message.
void reply_with_stream(const CallPtr& call, NodeId node, const wire::StreamTarget& target,
                       const std::string& subject);

// Blocks until `node` has accepted the stream, and returns its socket. Errors: those of
// ClusterBackend::open_stream() and of Job::call().
Result<os::FileHandle> dial(const loop::Job& job, ClusterBackend& cluster, NodeId node,
                            const wire::StreamTarget& target);

}  // namespace es::daemon::api
