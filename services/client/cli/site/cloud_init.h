#pragma once
// The files that make a stock Raspberry Pi OS a board of a site (docs/decisions/0074).

#include <map>
#include <string>

#include "core/base/result.h"
#include "services/client/console/console.h"

namespace es::client::cli::site {

using BootFiles = std::map<std::string, std::string>;  // contents by file name

// Returns user-data, meta-data and network-config for the card whose edgeswarm.conf is `settings`,
// which must be valid. They have no secret of the cluster. Errors: kInvalid.
Result<BootFiles> cloud_init_files(const std::string& settings);

// Returns the Debian packages at `path`, a file or a directory. If that is empty, returns those of
// this version, or warns and returns none: the card image needs none. Errors: kNotFound, kInvalid, kIo.
Result<BootFiles> package_files(const Console& console, const std::string& path);

}  // namespace es::client::cli::site
