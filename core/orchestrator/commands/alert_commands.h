#pragma once
// The command that changes the cluster's AlertSettings.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Errors: kInvalid, kConflict, kNotFound, kLimit. None quotes a URL, a header or a template.
Result<CommandResult> update_alerts(const UpdateAlerts& command, state::Draft& draft,
                                    const CommandContext& context);

}  // namespace es::orchestrator
