#pragma once
// The command line: runs the command that the arguments name. All commands except `daemon` are
// here; they send Docker Engine API requests to the daemon's socket.

#include <string>
#include <vector>

#include "services/client/cli/command.h"

namespace es::client::cli {

// Runs the command line of this process. Returns the exit code (see command.h). `onboard` is null in
// the program for laptops.
int run(int argc, char** argv, const Command& daemon, const Onboard* onboard);

// Finds and runs a command. `words` are the arguments; `host` is $EDGESWARM_HOST or empty;
// `daemon_command` is `edgeswarm daemon`, if it is part of the program. Returns the exit code.
int dispatch(std::vector<std::string> words, const std::string& host, Console& console,
             const Command* daemon_command = nullptr, const Onboard* onboard = nullptr);

}  // namespace es::client::cli
