#pragma once
// Health conditions of a board. Each function returns a message that names the problem and its
// remedy, or "" if there is none.

#include <array>
#include <string>

#include "core/ports/board.h"

namespace es::board {

// The cgroup memory controller is off.
std::string memory_condition(const ports::HostInfo& info);

std::string power_condition(const BoardDescription& board);    // undervoltage since the boot
std::string thermal_condition(const BoardDescription& board);  // throttling since the boot
std::string card_condition(const BoardDescription& board);     // a worn eMMC

// The conditions that depend only on the board's description.
inline constexpr std::array kHealthConditions{power_condition, thermal_condition, card_condition};

}  // namespace es::board
