#pragma once
// Connects a client of the API with a stream to another node.

#include <string>

#include "services/api/call.h"

namespace es::api {

// Responds with status 101 when `node` has accepted the stream; the client must wait for that
// before it sends anything. `subject` begins the message of an error.
void join_stream(const CallPtr& call, NodeId node, const wire::StreamTarget& target,
                 const std::string& subject);

}  // namespace es::api
