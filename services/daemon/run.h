#pragma once
// Runs the daemon until a signal stops it.

#include <string_view>

#include "core/base/result.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// `shim` has the bytes of the shim's executable file. Returns the exit code, or the error that
// prevents the start.
Result<int> run(config::Settings options, std::string_view shim);

}  // namespace es::daemon
