#pragma once
// X86Board: a PC, a server or a virtual machine.

#include "platform/linux/board/linux_board.h"

namespace es::board {

class X86Board final : public LinuxBoard {
 public:
  explicit X86Board(Machine machine);

  ports::HostInfo host_info() const override;
  BoardReadings read() override;

 private:
  std::optional<int64_t> throttle_count_;  // at the last read()
};

}  // namespace es::board
