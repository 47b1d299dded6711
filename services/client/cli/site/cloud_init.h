#pragma once
// The files that make a stock Raspberry Pi OS a board of a site
// (docs/internals/design/boards.md#new-sites).

#include <map>
#include <string>

#include "core/base/result.h"
#include "services/client/console/console.h"

namespace es::client::cli::site {

using BootFiles = std::map<std::string, std::string>;  // contents by file name

// Returns user-data, meta-data and network-config for the card whose edgeswarm.conf is `settings`,
// which must be valid. They have no secret of the cluster. Errors: kInvalid.
BootFiles cloud_init_files(const std::string& settings);

// Returns the Debian packages at `path`, a file or a directory. "none" is for the card image. If
// `path` is empty, downloads those of this version; a build that is not part of a release warns and
// returns none. Errors: kNotFound, kInvalid, kIo, and those of the download.
Result<BootFiles> package_files(const Console& console, const std::string& path);

}  // namespace es::client::cli::site
