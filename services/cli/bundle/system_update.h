#pragma once
// Gives this board the system of a bundle. The daemon reboots, and judges the trial.

#include <string>

#include "services/bundle/bundle_file.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

using namespace es::bundle;

// Returns the system that this board must install; null if there is none, and prints why if the
// bundle has one. Errors: kInvalid if it is older, or does not fit; kPrecondition with autolock.
Result<const Part*> choose_system(const Console& console, EngineClient& daemon,
                                  const BundleFile& bundle, const Platform& platform);

// Writes the idle slot, and returns a few seconds before the reboot. Pre: `system` is from
// choose_system(); the caller holds lock_installation(). Errors: those of SystemSlots::stage(), and
// of the daemon.
Status update_system(const Console& console, EngineClient& daemon, const BundleFile& bundle,
                     const Part& system, const std::string& data_dir);

}  // namespace es::cli::bundle
