#pragma once
// The hardware of a node, for `info` and `node inspect --pretty`.

#include <cstdint>
#include <string>

#include "services/json/json_fwd.h"

namespace es::cli {

// `board`: the member "Board" of the daemon's document. Omits what the board does not tell.
std::string board_lines(const json::Json& board);

// "48.3 °C"
std::string celsius_text(int64_t millicelsius);

}  // namespace es::cli
