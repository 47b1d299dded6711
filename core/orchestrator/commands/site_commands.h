#pragma once
// Executes UpdateSite.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Errors: kInvalid, kNotFound.
Result<CommandResult> update_site(const UpdateSite& command, state::Draft& draft,
                                  const CommandContext& context);

// Gives the name to the site and to its alerts. Errors: kInvalid.
Status set_site_name(const std::string& name, Cluster& cluster);

}  // namespace es::orchestrator
