#pragma once
// LinuxBoard: the host info and sensors that every Linux machine has. platform/linux-arm and
// platform/x86 add what depends on the firmware.

#include <string>
#include <string_view>

#include "core/ports/board.h"
#include "platform/linux/board/machine.h"

namespace es::board {

class LinuxBoard : public ports::Board {
 public:
  // Leaves out the architecture, and the remedy for the memory controller.
  ports::HostInfo host_info() const override;
  // The temperature, the frequency, and the writes to the card.
  BoardReadings read() override;
  const BoardDescription& description() const final { return description_; }

 protected:
  explicit LinuxBoard(Machine machine);

  const Machine machine_;
  BoardDescription description_;
  std::string temperature_file_;  // in millidegrees; empty: none

 private:
  std::string card_directory_;  // "/sys/block/mmcblk0/"; empty: none
};

// True if the kernel command line contains `word` as a separate word.
bool cmdline_has(std::string_view line, std::string_view word);

}  // namespace es::board
