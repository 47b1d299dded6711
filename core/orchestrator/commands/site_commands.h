#pragma once
// Executes UpdateSite.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Errors: kInvalid, kNotFound.
Result<CommandResult> update_site(const UpdateSite& command, state::Draft& draft,
                                  const CommandContext& context);

}  // namespace es::orchestrator
