#pragma once
// Board: information about the machine that the node runs on.

#include <cstdint>
#include <string>

#include "core/model/board.h"
#include "core/model/platform.h"

namespace es::ports {

struct HostInfo {
  std::string kernel_release;
  std::string os_name;  // "Debian GNU/Linux 12 (bookworm)"
  Platform platform;
  int64_t memory_bytes = 0;
  int64_t cpu_count = 0;
  bool memory_controller = true;  // cgroup controllers that can be used
  bool cpu_controller = true;
  bool pids_controller = true;
  std::string memory_controller_remedy;  // how to enable it if it cannot be used
  bool has_voltage_sensor = false;
  bool detects_throttling = false;
  // The file with the kernel command line, if a change of it enables the memory controller
  std::string boot_file_to_fix;
  std::string cmdline_file;  // that file in any case; empty if the board has none
};

class Board {
 public:
  virtual ~Board() = default;
  virtual HostInfo host_info() const = 0;
  // Reads the sensors: a few small files of the kernel.
  virtual BoardReadings read() = 0;
  // Includes the undervoltage and throttling that any earlier read() has seen.
  virtual const BoardDescription& description() const = 0;
};

}  // namespace es::ports
