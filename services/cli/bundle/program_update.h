#pragma once
// Replaces the daemon's executable so that an unattended board is always left with a working one.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

// Returns the path of the daemon's program while no daemon can tell: the one that systemd starts
// if `is_system_daemon` is set and there is one, or else this program.
std::string installed_program(bool is_system_daemon);

// Installs `program` at `path`, or in /usr/local/bin if `path` is on a read-only file system.
// Checks first that it runs. If `may_restart` is set and systemd runs the daemon, restarts it, and
// rolls back if that fails. Errors: kInvalid, kIo.
Status update_program(const Console& console, std::string path, std::string_view program,
                      bool may_restart);

}  // namespace es::cli::bundle
