#pragma once
// Runs shell scripts on a board over ssh, for what the daemon's API cannot do.

#include <string>

#include "services/client/cli/command.h"
#include "services/client/engine/ssh_url.h"

namespace es::client::cli {

// Runs `script` as the user who logs in, and returns the last line of its output. `input`: a
// descriptor, or -1. Errors: kUnavailable with advice, also if the script fails; kIo.
Result<std::string> query_board(const SshUrl& url, const std::string& script, int input = -1);

// Runs `script` as root, through sudo for other users, which asks for a password only at a
// terminal. Its output goes to that of this process. If `file` is not empty, "$1" is a copy of this
// local file, which is removed afterwards. Returns the script's exit code. Errors: those of
// query_board(); kUnauthorized (no sudo), kNotFound (`file`).
Result<int> run_as_root(const Console& console, const SshUrl& url, const std::string& script,
                        const std::string& file = {});

// For a command that acts on the board itself: runs it there, as root. `flags` are not quoted;
// `config` is the value from declare_config(), and names a file of the board; a copy of `file`
// becomes its argument. Pre: the endpoint is an ssh:// URL. Errors: those of run_as_root().
Result<int> run_on_board(const Call& call, const std::string& flags, const std::string& config,
                         const std::string& file = {});

// Returns the words that start edgeswarm on the board, for the daemon that `url` names. They ignore
// the contexts of the board's users.
std::string edgeswarm_on_board(const SshUrl& url);

}  // namespace es::client::cli
