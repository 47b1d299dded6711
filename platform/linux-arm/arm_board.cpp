#include "platform/linux-arm/arm_board.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::board {

namespace {

// The bits of `vcgencmd get_throttled`. The same bits 16 places higher mean "since the last boot".
constexpr int64_t kUndervoltage = 1 << 0;
constexpr int64_t kSlowedDown = 1 << 1 | 1 << 2;  // capped, or throttled
// A 3B+ reaches its soft limit at 60 °C, in normal use. A Pi 4 reaches it above 80 °C, and may set
// no other bit when it slows down.
constexpr int64_t kSoftLimit = 1 << 3;
constexpr int kSinceBoot = 16;

// From here on, the firmware of each Raspberry Pi lowers the frequency.
constexpr int64_t kThrottlingMillicelsius = 80'000;

// The part numbers in ARM's main ID register.
std::string core_name(std::string_view cpuinfo) {
  constexpr std::pair<std::string_view, const char*> kCores[] = {
      {"0xb76", "ARM1176"},    {"0xc07", "Cortex-A7"},  {"0xc09", "Cortex-A9"},
      {"0xc0f", "Cortex-A15"}, {"0xd03", "Cortex-A53"}, {"0xd05", "Cortex-A55"},
      {"0xd07", "Cortex-A57"}, {"0xd08", "Cortex-A72"}, {"0xd0b", "Cortex-A76"}};
  if (value_of(cpuinfo, "CPU implementer") != "0x41") return {};
  for (const auto& [part, name] : kCores) {
    if (value_of(cpuinfo, "CPU part") == part) return name;
  }
  return {};
}

// With the names of the OCI image specification. A 32-bit system often runs on a 64-bit kernel, and
// needs 32-bit images.
Platform arm_platform(const Machine& machine) {
  if (machine.pointer_bits == 64) {
    // Only a kernel with CONFIG_COMPAT has this setting.
    const bool has_compat = machine.has("/proc/sys/vm/mmap_rnd_compat_bits");
    return {"arm64", "linux", "", machine.has_32_bit_mode && has_compat};
  }
  // The ARM11 of the first Raspberry Pi and of the Zero reports "CPU architecture: 7" although it
  // is a v6. Its model name is correct.
  const bool v6 = machine.name.starts_with("armv6") ||
                  machine.text("/proc/cpuinfo").find("(v6l)") != std::string::npos;
  if (v6) return {"arm", "linux", "v6"};
  const bool v8 = machine.name == "aarch64" || machine.name.starts_with("armv8");
  return {"arm", "linux", v8 ? "v8" : "v7"};
}

// The voltage sensor keeps no history, but its driver logs each alarm. Each read returns the next
// record.
bool has_logged_undervoltage(int kernel_log) {
  constexpr int kMaxRecords = 10'000;  // per call, because it blocks the caller
  std::array<char, 8'192> record;
  for (int count = 0; count < kMaxRecords; ++count) {
    const ssize_t size = ::read(kernel_log, record.data(), record.size());
    if (size < 0 && errno == EPIPE) continue;  // older records were overwritten
    if (size <= 0) break;
    const std::string_view text(record.data(), static_cast<size_t>(size));
    for (const char* message : {"Undervoltage detected!", "Under-voltage detected!"}) {
      if (text.find(message) != text.npos) return true;
    }
  }
  return false;
}

}  // namespace

// The other two ways to the flags lose the history: the kernel's voltage driver clears it every two
// seconds. They are the mailbox's tag 0x00030046, and the file get_throttled in /sys; a read of
// that file also logs a backtrace and taints the kernel.
std::string run_firmware_command(const Machine& machine, std::string_view command) {
  constexpr uint32_t kRunCommand = 0x00030080;
  constexpr uint32_t kSucceeded = 0x80000000;
  constexpr uint32_t kTextBytes = 1'024;
  struct Message {
    uint32_t size = 7 * 4 + kTextBytes;
    uint32_t status = 0;
    uint32_t tag = kRunCommand;
    uint32_t buffer_bytes = kTextBytes;
    uint32_t response_bytes = 0;
    uint32_t error = 0;
    std::array<char, kTextBytes> text{};  // the command, then the response
    uint32_t end_tag = 0;
  };
  static_assert(sizeof(Message) == 7 * 4 + kTextBytes);
  // Newer kernels have both devices, and only root may open the second.
  for (const char* device : {"/dev/vcio_gencmd", "/dev/vcio"}) {
    const auto mailbox = os::open_file(machine.root + device, O_RDONLY);
    if (!mailbox.ok()) continue;
    Message message;
    command.copy(message.text.data(), message.text.size() - 1);
    if (ioctl(mailbox->get(), _IOWR(100, 0, char*), &message) != 0) return {};
    if (message.status != kSucceeded || message.error != 0) return {};
    message.text.back() = '\0';
    return message.text.data();
  }
  return {};
}

ArmBoard::ArmBoard(Machine machine, Firmware firmware)
    : LinuxBoard(std::move(machine)), firmware_(firmware) {
  // Old firmware has no commands, and the kernel logs each request that fails.
  if (!firmware_number("get_throttled", 16)) firmware_ = nullptr;
  const std::string tree = "/sys/firmware/devicetree/base/";
  description_.model = sanitize_text(machine_.text(tree + "model"));
  description_.serial = sanitize_text(machine_.text(tree + "serial-number"));
  description_.core = core_name(machine_.text("/proc/cpuinfo"));
  temperature_file_ = "/sys/class/thermal/thermal_zone0/temp";
  const std::string sensor = machine_.find("/sys/class/hwmon/hwmon", "name", "rpi_volt");
  if (sensor.empty()) return;
  voltage_alarm_file_ = sensor + "in0_lcrit_alarm";
  kernel_log_ = os::open_file(machine_.root + "/dev/kmsg", O_RDONLY | O_NONBLOCK).value_or({});
}

ports::HostInfo ArmBoard::host_info() const {
  ports::HostInfo info = LinuxBoard::host_info();
  info.platform = arm_platform(machine_);
  // A Zero has no circuit that watches the voltage; its firmware never reports a low one.
  info.has_voltage_sensor = (!voltage_alarm_file_.empty() || firmware_ != nullptr) &&
                            !description_.model.starts_with("Raspberry Pi Zero");
  info.detects_throttling =
      firmware_ != nullptr ||
      (description_.model.starts_with("Raspberry Pi") && machine_.has(temperature_file_));
  // Since Debian 12, a file at the old place only says that it has moved.
  for (const char* file : {"/boot/cmdline.txt", "/boot/firmware/cmdline.txt"}) {
    if (machine_.has(file)) info.cmdline_file = machine_.root + file;
  }
  if (info.memory_controller) return info;
  const std::string line = machine_.text("/proc/cmdline");
  if (cmdline_has(line, "cgroup_enable=memory")) {
    // The last of the two options wins.
    const bool is_overridden =
        cmdline_has(line.substr(line.rfind("cgroup_enable=memory")), "cgroup_disable=memory");
    info.memory_controller_remedy =
        is_overridden ? "Move cgroup_enable=memory to the end of the kernel command line and reboot"
                      : "The kernel command line enables the memory controller, but this kernel "
                        "has none or ignores the option; update the kernel";
    return info;
  }
  info.boot_file_to_fix = info.cmdline_file;
  info.memory_controller_remedy =
      "Add cgroup_enable=memory to the " +
      (info.boot_file_to_fix.empty() ? "kernel command line" : "line in " + info.boot_file_to_fix) +
      " and reboot";
  return info;
}

// The number in a response such as "throttled=0x50005" or "frequency(48)=1500345728".
std::optional<int64_t> ArmBoard::firmware_number(std::string_view command, int base) const {
  if (firmware_ == nullptr) return std::nullopt;
  const std::string response = firmware_(machine_, command);
  if (response.starts_with("error")) return std::nullopt;
  return first_number(cut_at(response, '=').second, base);
}

BoardReadings ArmBoard::read() {
  BoardReadings readings = LinuxBoard::read();
  const std::optional<int64_t> known = firmware_number("get_throttled", 16);
  int64_t flags = known.value_or(0);
  // The kernel knows only the frequency that it has asked for.
  if ((flags & (kSlowedDown | kSoftLimit)) != 0)
    readings.cpu_hz = firmware_number("measure_clock arm", 10).value_or(readings.cpu_hz);
  if (!voltage_alarm_file_.empty() && machine_.number(voltage_alarm_file_) == 1)
    flags |= kUndervoltage;
  if (!known && description_.model.starts_with("Raspberry Pi") &&
      readings.temperature_millicelsius >= kThrottlingMillicelsius)
    flags |= kSlowedDown;
  readings.has_undervoltage = (flags & kUndervoltage) != 0;
  const int64_t slow = description_.core == "Cortex-A53" ? kSlowedDown : kSlowedDown | kSoftLimit;
  readings.is_throttled = (flags & slow) != 0;
  flags |= flags >> kSinceBoot;
  if (kernel_log_ && !description_.had_undervoltage && has_logged_undervoltage(kernel_log_.get()))
    flags |= kUndervoltage;
  if ((flags & kUndervoltage) != 0) description_.had_undervoltage = true;
  if ((flags & slow) != 0) description_.was_throttled = true;
  return readings;
}

}  // namespace es::board
