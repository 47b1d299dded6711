#pragma once
// The hardware of a node, for `info` and `node inspect --pretty`.

#include <cstdint>
#include <string>

#include "services/shared/json/json_fwd.h"

namespace es::client {

// Formats the member "Board" of the daemon's document. Omits values that the board does not report.
std::string board_lines(const json::Json& board);

}  // namespace es::client
