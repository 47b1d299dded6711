#pragma once
// The table of commands, in the order in which --help lists them. Each command has a file in
// commands/.

#include <span>
#include <string_view>

#include "services/client/cli/command.h"

namespace es::client::cli {

std::span<const Command> all_commands();

// Returns null if there is no command with this name or alias.
const Command* find_command(std::string_view name);

}  // namespace es::client::cli
