#include "platform/linux/board/board.h"
#include "platform/x86/x86_board.h"

namespace es::board {

std::unique_ptr<ports::Board> make_board() { return std::make_unique<X86Board>(Machine::here()); }

}  // namespace es::board
