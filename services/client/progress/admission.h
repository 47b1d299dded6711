#pragma once
// Asks a board whether the cluster has admitted it, or another board with a copy of its card.

#include "core/base/time.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/schema/admission.h"

namespace es::client {

// Returns when the board is admitted, fenced or in no cluster, or after `timeout`. Errors: those of the daemon.
Result<schema::Admission> await_admission(EngineClient& board, Duration timeout);

}  // namespace es::client
