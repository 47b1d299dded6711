#pragma once
// Describes a command for the history. An entry has names and no values, because reports carry it
// off the site.

#include <optional>

#include "core/orchestrator/commands/command.h"
#include "core/wire/problem_history.h"

namespace es::daemon::api {

// `tables` are those from before the command. Returns nothing for the commands with which the
// cluster keeps its own books.
std::optional<wire::ProblemRecord> command_entry(const orchestrator::Command& command,
                                                 const state::Tables& tables);

}  // namespace es::daemon::api
