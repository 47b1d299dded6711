#pragma once
// Creates the output of --help, with at most 80 columns.

#include <string>
#include <string_view>
#include <vector>

#include "services/client/cli/command.h"

namespace es::client::cli {

// Returns true for a command that programs run, and people do not. Help, completion and the overview
// of the manual leave it out; it still has its own help and its own manual page.
bool is_hidden(const Command& command);

// Returns the help of one command. `flags` excludes the global flags.
std::string command_help(const Command& command, std::vector<FlagHelp> flags,
                         const std::vector<std::string>& examples);
// Lists the commands of a group, such as "node". For "", lists the first words of all commands.
std::string group_help(std::string_view group);

// Returns the flags and examples of a command without running it. The flags include the global
// ones, and are sorted by name.
Description describe(const Command& command, Console& console);
// Returns all_commands(), preceded by `daemon` if the program has it.
std::vector<const Command*> commands_of(const Call& call);

}  // namespace es::client::cli
