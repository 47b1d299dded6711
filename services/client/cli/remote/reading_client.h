#pragma once
// The client of commands that only show something.

#include "services/client/cli/command.h"
#include "services/client/engine/engine_client.h"

namespace es::client::cli {

// Returns a client that also works without a quorum, and then warns once on standard error.
// `call` outlives it.
EngineClient reading_client(const Call& call);

}  // namespace es::client::cli
