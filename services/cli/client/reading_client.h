#pragma once
// The client of commands that only show something.

#include "services/cli/client/engine_client.h"
#include "services/cli/command.h"

namespace es::cli {

// Returns a client that also works without a quorum, and then warns once on standard error.
// `call` outlives it.
EngineClient reading_client(const Call& call);

}  // namespace es::cli
