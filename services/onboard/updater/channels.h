#pragma once
// `bundle apply` for channels: URLs at which a web server has the newest bundle of a series
// (docs/internals/design/bundles.md#channels).

#include "platform/linux/os/file_handle.h"
#include "services/onboard/updater/options.h"

namespace es::client::channel {

// Checks each channel, and applies its bundle if that is new: on a manager for the whole cluster,
// and elsewhere like a file. Prints the error of each channel, and returns the exit code. Errors:
// kUnavailable if another check runs on this node; kNotFound if there is nothing to check; kIo.
// A run of the timer also sends the site's report, whatever becomes of the channels.
Result<int> apply_channels(const Console& console, const UpdaterOptions& options);

// Takes the lock of all channels of this board. Errors: kUnavailable if another process has it; kIo.
Result<os::FileHandle> lock_channels(const std::string& run_dir);

}  // namespace es::client::channel
