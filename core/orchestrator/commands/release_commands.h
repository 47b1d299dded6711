#pragma once
// The commands for stacks (docs/internals/design/releases.md#deploys). Results and errors are those
// of execute().

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

Result<CommandResult> submit_release(const SubmitRelease& command, state::Draft& draft,
                                     const CommandContext& context);
Result<CommandResult> roll_back_stack(const RollBackStack& command, state::Draft& draft,
                                      const CommandContext& context);
Result<CommandResult> stop_stack(const StopStack& command, state::Draft& draft,
                                 const CommandContext& context);

// Call this when another command changes or removes the service. A release that is under way then
// goes on without it, but cannot succeed unless the service had passed.
void leave_release(state::Draft& draft, const Service& service);

// Removes the releases of the stack if it has no service.
void remove_unused_releases(state::Draft& draft, const std::string& stack);

}  // namespace es::orchestrator
