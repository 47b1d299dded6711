#pragma once
// Networks and volumes cannot change while they exist. A stack that defines one differently is
// refused before anything is changed.

#include <string>
#include <vector>

#include "services/cli/client/engine_client.h"
#include "services/cli/compose/stack.h"

namespace es::cli {

// Prefix of the requests that the daemon checks, but does not carry out.
constexpr const char* kDryRunPath = "/edgeswarm/v1/dry-run";

// Compares the networks and volumes of `objects` with those that exist. A volume is known from this
// node and from the stack's tasks; any other copy is checked by its node when a task mounts it.
// Changes nothing. Errors: kPrecondition, which names each that differs; those of the daemon.
Status check_definitions(EngineClient& engine, const std::string& stack,
                         const std::vector<compose::StackObject>& objects);

}  // namespace es::cli
