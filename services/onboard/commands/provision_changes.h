#pragma once
// On a stock Raspberry Pi OS from `site create`, carries the edited lines of edgeswarm.conf for Wi-Fi and
// ssh over to the system's own files (docs/internals/design/boards.md#new-sites). Only a line that
// has changed since it was last applied acts, so what an administrator has set in another way
// stays.

#include <string>

#include "core/base/result.h"

namespace es::client::cli::site {

// Pre: NetworkManager has not started. An empty file changes nothing. Errors: kInvalid and kNotFound
// for the file, and nothing has changed; kIo, and the next call does the rest.
Status provision_changes(const std::string& settings_path);

}  // namespace es::client::cli::site
