#pragma once
// Reads the memory and the swap of the whole board.

#include "core/agent/eviction.h"

namespace es::daemon {

// Leaves `is_over_ceiling` and `can_reclaim` at their defaults.
agent::BoardMemory read_board_memory();

}  // namespace es::daemon
