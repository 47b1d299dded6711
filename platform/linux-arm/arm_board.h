#pragma once
// ArmBoard: a board with a device tree. It knows the firmware of the Raspberry Pi, with the kernels
// of both Raspberry Pi OS and Debian.

#include "platform/linux/board/linux_board.h"
#include "platform/linux/os/file_handle.h"

namespace es::board {

// Runs a command of vcgencmd(1) in the firmware of a Raspberry Pi, and returns the response.
// Returns "" if the kernel has no device for that, as Debian's, or if this process may not open it.
std::string run_firmware_command(const Machine& machine, std::string_view command);

class ArmBoard final : public LinuxBoard {
 public:
  using Firmware = decltype(&run_firmware_command);

  explicit ArmBoard(Machine machine, Firmware firmware = run_firmware_command);

  ports::HostInfo host_info() const override;
  BoardReadings read() override;

 private:
  std::optional<int64_t> firmware_number(std::string_view command, int base) const;

  Firmware firmware_;               // null: it does not respond
  std::string voltage_alarm_file_;  // empty: none
  os::FileHandle kernel_log_;
};

}  // namespace es::board
