#pragma once
// Keeps the last releases of each stack (docs/decisions/0063).

#include <string>
#include <vector>

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// The oldest first.
std::vector<state::Ref<StackRelease>> releases_of(const state::Draft& draft,
                                                  const std::string& stack);

Result<CommandResult> record_release(const RecordRelease& command, state::Draft& draft,
                                     const CommandContext& context);

// Call this before `service` changes. It stores the success of its stack's newest release, which
// could not be seen afterwards.
void store_release_success(state::Draft& draft, const Service& service, WallTime wall);

// Removes the releases of the stacks that have no service.
void remove_unused_releases(state::Draft& draft);

}  // namespace es::orchestrator
