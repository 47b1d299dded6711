#pragma once
// Prepares a board for a cluster, over ssh.

#include <string>

#include "services/client/cli/command.h"
#include "services/client/engine/ssh_url.h"

namespace es::client::cli {

struct BoardSystem {
  std::string architecture;  // Debian's name, such as "arm64"; empty if the board has no dpkg
  bool has_edgeswarm = false;
  std::string package_version;  // according to dpkg; empty if it has not installed edgeswarm
  std::string program_version;  // newer than that after `edgeswarm upgrade`; empty if unknown
};

// Errors: those of query_board().
Result<BoardSystem> inspect_board(const SshUrl& url);

// Returns the path of a package: `given` if that is no directory, or else a file in it. With an empty
// `given`, searches the current directory and that of this program. Errors: kNotFound.
Result<std::string> find_package(const std::string& given, const std::string& version,
                                 const std::string& architecture);

struct Installation {
  std::string package;            // a file or a directory; empty: download it, or search for it
  std::string version;            // of the package that is downloaded
  std::string key_setting;        // a line for edgeswarm.conf, or empty
  bool is_member = false;         // `doctor` does not run on a member, unless `package` is set.
  bool locks_at_restart = false;  // It is a manager with autolock.
};

// Installs the package and the key, adds the user to the socket's group, and runs `doctor --fix`.
// A board that has edgeswarm keeps its version, unless a newer package is named. If its package is
// older than its program, it gets that of the program's version, or a warning. Returns false if
// `doctor` still finds something wrong. Errors: kNotFound (no package), kUnsupported (no dpkg),
// kUnavailable, kIo.
Result<bool> prepare_board(const Console& console, const SshUrl& url, const BoardSystem& system,
                           const Installation& wanted);

}  // namespace es::client::cli
