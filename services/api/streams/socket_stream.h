#pragma once
// Joins the connection of a client to a stream of a node.

#include <string>

#include "services/api/call.h"

namespace es::api {

// Responds with status 101 once `node` has accepted the stream; the client must send nothing before.
// An error has `subject` before its message.
void reply_with_stream(const CallPtr& call, NodeId node, const wire::StreamTarget& target,
                       const std::string& subject);

}  // namespace es::api
