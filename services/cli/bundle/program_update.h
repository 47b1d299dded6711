#pragma once
// Replaces the daemon's program. A board in the field must come out of this with one that works.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

// `path`: of the daemon's program. Tries the new one first. If `may_restart` and systemd runs the
// daemon, restarts it, and puts the old program back if that fails. Errors: kInvalid, kIo.
Status update_program(const Console& console, std::string path, std::string_view program,
                      bool may_restart);

}  // namespace es::cli::bundle
