#pragma once
// Describes a command for the history. An entry has names and no values, because reports carry it
// off the site.

#include <optional>

#include "core/orchestrator/commands/command.h"
#include "core/wire/problem_history.h"
#include "services/shared/http/responder.h"

namespace es::daemon::api {

// Returns what our client says in its header, or else the user of the client's process; empty: unknown.
std::string author_of_request(const http::Request& request, const http::Responder& responder);

// `tables` are those from before the command. Returns nothing for the commands with which the
// cluster keeps its own books.
std::optional<wire::ProblemRecord> command_entry(const orchestrator::Command& command,
                                                 const state::Tables& tables,
                                                 const std::string& author);

}  // namespace es::daemon::api
