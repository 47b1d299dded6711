#pragma once
// Replaces the daemon's executable so that an unattended board is always left with a working one.

#include <string>

#include "services/bundle/program_files.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

using namespace es::bundle;

// Returns the path of the daemon's program while no daemon can tell: the one that systemd starts
// if `is_system_daemon` is set and there is one, or else this program.
std::string installed_program(bool is_system_daemon);

// Installs `programs` in place of the edgeswarm at the path `installed`, unless they are older or
// the same. With a `daemon`, returns after their trial; if it is null, the trial is the daemon's
// next start. Pre: the caller holds lock_installation(). Errors: kInvalid if the program does not
// run, or fails its trial; kUnavailable, kCorrupt, kIo.
Status update_program(const Console& console, EngineClient* daemon, const BundleFile& bundle,
                      const Programs& programs, const std::string& installed,
                      const std::string& data_dir);

}  // namespace es::cli::bundle
