#pragma once
// Gives only this board the program or the system of a bundle, so that it is always left with one that
// works. Pre of the first two: the caller holds upgrade::lock_installation().

#include "services/onboard/updater/options.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::channel {

// Returns after the trial. Without a daemon, the trial is its next start. Errors: kInvalid if the
// program does not run, cannot use the channel, or fails its trial; kUnavailable, kCorrupt, kIo.
Status install_program(const UpdaterContext& context, const bundle::BundleFile& file);

// Writes the idle slot, and returns a few seconds before the reboot. The daemon judges the trial.
// Pre: the board needs the system. Errors: those of SystemSlots::stage(), and of the daemon.
Status install_system(const UpdaterContext& context, const bundle::BundleFile& file);

// Replaces the program of a daemon that is dead (docs/internals/design/bundles.md#the-updater).
// Errors: as for install_program().
Status repair_program(const UpdaterContext& context, const bundle::BundleFile& file);

// Repeats this command with the daemon's program, and returns only an error.
Status continue_with_new_program(EngineClient& daemon);

}  // namespace es::client::channel
