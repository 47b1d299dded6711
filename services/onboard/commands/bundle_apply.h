#pragma once
// `bundle apply` on a board: reads the settings, and runs the updater.

#include "services/client/cli/onboard.h"

namespace es::client::cli {

// Returns the exit code. Errors: kNotFound if the request has no source and the board no channel;
// kInvalid if the settings cannot be read; those of the updater.
Result<int> apply_bundle_here(const Call& call, const ApplyRequest& request);

}  // namespace es::client::cli
