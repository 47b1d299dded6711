#include "platform/linux-arm/arm_board.h"
#include "platform/linux/board/board.h"

namespace es::board {

std::unique_ptr<ports::Board> make_board() { return std::make_unique<ArmBoard>(Machine::here()); }

}  // namespace es::board
