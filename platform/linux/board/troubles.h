#pragma once
// What is wrong with a board's hardware, and how to fix it. Each function returns one sentence, or
// "" if nothing is wrong.

#include <array>
#include <string>

#include "core/ports/board.h"

namespace es::board {

std::string memory_trouble(const ports::BoardFacts& facts);

std::string power_trouble(const BoardDescription& board);
std::string heat_trouble(const BoardDescription& board);
std::string card_trouble(const BoardDescription& board);

inline constexpr std::array kTroubles{power_trouble, heat_trouble, card_trouble};

}  // namespace es::board
