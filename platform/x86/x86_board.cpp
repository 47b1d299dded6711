#include "platform/x86/x86_board.h"

#include <algorithm>
#include <array>

namespace es::board {

namespace {

constexpr const char* kThrottleCountFile =
    "/sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_count";

// Only a kernel with CONFIG_IA32_EMULATION has this setting. Its command line can turn that off.
bool has_ia32_emulation(const Machine& machine) {
  const std::string line = machine.text("/proc/cmdline");
  const auto is_given = [&](const char* value) {
    return cmdline_has(line, std::string("ia32_emulation=") + value);
  };
  return machine.has("/proc/sys/abi/vsyscall32") &&
         std::ranges::none_of(std::array{"0", "n", "no", "off", "false"}, is_given);
}

}  // namespace

X86Board::X86Board(Machine machine) : LinuxBoard(std::move(machine)) {
  const std::string firmware = "/sys/class/dmi/id/";
  description_.model = sanitize_text(machine_.text(firmware + "sys_vendor") + " " +
                                     machine_.text(firmware + "product_name"));
  description_.serial = sanitize_text(machine_.text(firmware + "product_serial"));
  description_.core = sanitize_text(value_of(machine_.text("/proc/cpuinfo"), "model name"));
  for (const char* driver : {"coretemp", "k10temp"}) {  // Intel, AMD
    const std::string sensor = machine_.find("/sys/class/hwmon/hwmon", "name", driver);
    if (!sensor.empty()) temperature_file_ = sensor + "temp1_input";
  }
}

ports::HostInfo X86Board::host_info() const {
  ports::HostInfo info = LinuxBoard::host_info();
  info.platform.architecture = machine_.pointer_bits == 64 ? "amd64" : "386";
  info.platform.runs_32_bit = machine_.pointer_bits == 64 && has_ia32_emulation(machine_);
  info.detects_throttling = machine_.has(kThrottleCountFile);
  if (!info.memory_controller) {
    info.memory_controller_remedy =
        cmdline_has(machine_.text("/proc/cmdline"), "cgroup_disable=memory")
            ? "Remove cgroup_disable=memory from the kernel command line and reboot"
            : "Use a kernel with the memory controller (CONFIG_MEMCG), and mount the controller";
  }
  return info;
}

// The kernel only counts how often the processor was throttled. Many processors are throttled
// briefly at boot, so only an increase counts.
BoardReadings X86Board::read() {
  BoardReadings readings = LinuxBoard::read();
  const std::optional<int64_t> count = machine_.number(kThrottleCountFile);
  readings.is_throttled = throttle_count_ && count > throttle_count_;
  if (readings.is_throttled) description_.was_throttled = true;
  throttle_count_ = count;
  return readings;
}

}  // namespace es::board
