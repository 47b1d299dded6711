#pragma once
// Prepares a board for a cluster, over ssh.

#include <string>

#include "services/cli/command.h"
#include "services/client/ssh_url.h"

namespace es::cli {

struct BoardSystem {
  std::string architecture;  // Debian's name, such as "arm64"; empty if the board has no dpkg
  bool has_edgeswarm = false;
};

// Errors: those of query_board().
Result<BoardSystem> inspect_board(const SshUrl& url);

// Installs the Debian package, adds the user to the group of the socket, and runs `doctor --fix`.
// `package` is a file, a directory with packages, or empty to search the usual places; then a board
// that has edgeswarm keeps it. Returns false if `doctor` still finds something wrong. Errors:
// kNotFound (no package), kUnsupported (no dpkg), kIo, those of run_as_root().
Result<bool> prepare_board(const Console& console, const SshUrl& url, const BoardSystem& system,
                           const std::string& package);

}  // namespace es::cli
