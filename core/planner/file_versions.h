#pragma once
// The content of a secret or a config never changes. So in a stack, other content makes a new version.

#include <vector>

#include "core/orchestrator/commands/command.h"
#include "core/state/tables.h"

namespace es::planner {

// Returns the commands that update `file`. Errors: kInvalid.
Result<std::vector<orchestrator::Command>> file_update(const state::Tables& tables,
                                                       const StoredFile& file, Version version,
                                                       FileSpec spec);

}  // namespace es::planner
