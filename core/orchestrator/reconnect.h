#pragma once
// Decides about the tasks that were shut down because their node went down: when the node is back,
// either such an original resumes or its replacement stays
// (docs/internals/design/tasks.md#lost-nodes; compare Nomad's `disconnect` block with
// `keep_original`).

#include "core/orchestrator/round.h"

namespace es::orchestrator {

// Call this before the other steps for the service, which then see the result.
void reconcile_disconnected(Round& round, const Service& service);

}  // namespace es::orchestrator
