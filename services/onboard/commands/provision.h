#pragma once
// On the card image, turns edgeswarm.conf into the host name, the network and the ssh keys at each boot.

#include <string>

#include "services/client/cli/onboard.h"

namespace es::client::cli {

// Writes the files below `directory`. Prints each error, and returns the exit code.
Result<int> provision_board(const Console& console, const std::string& path,
                            const std::string& directory);

}  // namespace es::client::cli
