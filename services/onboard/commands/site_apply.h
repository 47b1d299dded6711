#pragma once
// site apply: the first board of a site applies its bundle, once
// (docs/internals/design/boards.md#new-sites). The line site-bundle says that this is still to do,
// so the command goes on after any power cut.

#include <string>

#include "services/client/cli/onboard.h"

namespace es::client::cli {

// Returns when there is nothing left to do, which may be never. `path` is the value from
// declare_config(). Errors: those of that file.
Status apply_site_bundle(const Console& console, const std::string& path);

}  // namespace es::client::cli
