#pragma once
// Runs `bundle apply --dry-run` with a new program and with the old one, for core/updater/program_check.h.

#include <string>

#include "core/base/result.h"
#include "platform/linux/os/cancellation.h"
#include "services/shared/config/settings.h"

namespace es::upgrade {

// Blocks, and does nothing on a board without a channel. Both programs are paths. The message begins
// with `title`. Errors: kInvalid if only the old program can use a server; kUnavailable if cancelled.
Status check_uses_channels(const std::string& old_program, const std::string& new_program,
                           const std::string& title, const std::string& data_dir,
                           const config::Settings& settings, const os::Cancellation& cancellation);

}  // namespace es::upgrade
