#pragma once
// Prepares a board for a cluster, over ssh.

#include <string>

#include "services/client/cli/command.h"
#include "services/client/engine/ssh_url.h"

namespace es::client::cli {

struct BoardSystem {
  std::string architecture;  // Debian's name, such as "arm64"; empty if the board has no dpkg
  bool has_edgeswarm = false;
};

// Errors: those of query_board().
Result<BoardSystem> inspect_board(const SshUrl& url);

struct Installation {
  std::string package;      // a file or a directory; empty: download it, or search for it
  std::string version;      // of the package that is downloaded
  std::string key_setting;  // a line for edgeswarm.conf, or empty
  bool is_member = false;   // A member of the cluster gets only the key, unless `package` is set.
};

// Installs the package and the key, adds the user to the socket's group, and runs `doctor --fix`.
// A board that has edgeswarm keeps it, unless a package is named. Returns false if `doctor` still
// finds something wrong. Errors: kNotFound (no package), kUnsupported (no dpkg), kUnavailable, kIo.
Result<bool> prepare_board(const Console& console, const SshUrl& url, const BoardSystem& system,
                           const Installation& wanted);

}  // namespace es::client::cli
