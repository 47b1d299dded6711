#pragma once
// ArmBoard: a board with a device tree. It knows the firmware of the Raspberry Pi, with the kernels
// of both Raspberry Pi OS and Debian.

#include "platform/linux/board/linux_board.h"
#include "platform/linux/os/file_handle.h"

namespace es::board {

class ArmBoard final : public LinuxBoard {
 public:
  explicit ArmBoard(Machine machine);

  ports::BoardFacts facts() const override;
  BoardReadings read() override;

 private:
  std::optional<int64_t> throttle_flags() const;

  std::string voltage_alarm_file_;  // empty: none
  os::FileHandle kernel_log_;
};

}  // namespace es::board
