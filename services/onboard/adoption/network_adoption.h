#pragma once
// What Docker's networks mean for a project that --adopt takes over. Nothing of Docker's is changed.

#include "services/client/compose/stack.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Warns of the running containers that share a network with the project. `wanted` are those of the
// stack, and `containers` the results of `docker inspect` for the project. Errors: kPrecondition,
// with the commands that help, if Docker has a subnet or an external network that the stack needs;
// those of the daemon.
Status check_docker_networks(const Console& console, EngineClient& engine,
                             const compose::Project& project,
                             const std::vector<StackNetwork>& wanted,
                             const std::vector<json::Json>& containers);

}  // namespace es::client
