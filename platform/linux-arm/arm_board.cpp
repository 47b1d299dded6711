#include "platform/linux-arm/arm_board.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "platform/linux/os/file.h"

namespace es::board {

namespace {

// The bits of `vcgencmd get_throttled`. The same bits 16 places higher mean "since the last boot".
constexpr int64_t kUndervoltage = 1 << 0;
// Capped, or throttled. Not bit 3: a 3B+ reaches its soft limit of 60 °C in normal use.
constexpr int64_t kSlowedDown = 1 << 1 | 1 << 2;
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
  if (machine.pointer_bits == 64) return {"arm64", "linux", ""};
  // The ARM11 of the first Raspberry Pi and of the Zero reports "CPU architecture: 7" although it
  // is a v6. Its model name is correct.
  const bool v6 = machine.name.starts_with("armv6") ||
                  machine.text("/proc/cpuinfo").find("(v6l)") != std::string::npos;
  if (v6) return {"arm", "linux", "v6"};
  const bool v8 = machine.name == "aarch64" || machine.name.starts_with("armv8");
  return {"arm", "linux", v8 ? "v8" : "v7"};
}

// Sends one request to the firmware's mailbox.
std::optional<int64_t> ask_firmware_for_flags(int mailbox) {
  constexpr uint32_t kGetThrottled = 0x00030046;
  constexpr uint32_t kSucceeded = 0x80000000;
  // Size, status, tag, room for the value, length, value (the bits to clear: none), end
  std::array<uint32_t, 7> message{7 * 4, 0, kGetThrottled, 4, 0, 0, 0};
  if (ioctl(mailbox, _IOWR(100, 0, char*), message.data()) != 0 || message[1] != kSucceeded)
    return std::nullopt;
  return message[5];
}

// The kernel's driver clears the firmware's history every two seconds, and logs what it finds. Each
// read returns the next record.
bool has_logged_undervoltage(int kernel_log) {
  constexpr int kMaxRecords = 10'000;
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

ArmBoard::ArmBoard(Machine machine) : LinuxBoard(std::move(machine)) {
  const std::string tree = "/sys/firmware/devicetree/base/";
  description_.model = plain_word(machine_.text(tree + "model"));
  description_.serial = plain_word(machine_.text(tree + "serial-number"));
  description_.core = core_name(machine_.text("/proc/cpuinfo"));
  temperature_file_ = "/sys/class/thermal/thermal_zone0/temp";
  const std::string sensor = machine_.find("/sys/class/hwmon/hwmon", "name", "rpi_volt");
  if (sensor.empty()) return;
  voltage_alarm_file_ = sensor + "in0_lcrit_alarm";
  kernel_log_ = os::open_file(machine_.root + "/dev/kmsg", O_RDONLY | O_NONBLOCK).value_or({});
}

ports::BoardFacts ArmBoard::facts() const {
  ports::BoardFacts facts = LinuxBoard::facts();
  facts.platform = arm_platform(machine_);
  facts.has_voltage_sensor = !voltage_alarm_file_.empty() || throttle_flags();
  if (facts.memory_controller) return facts;
  if (boot_line_has(machine_.text("/proc/cmdline"), "cgroup_enable=memory")) {
    facts.memory_controller_remedy =
        "The boot line enables the memory controller, but this kernel does not have one";
    return facts;
  }
  // Since Debian 12, a file at the old place only says that it has moved.
  for (const char* file : {"/boot/cmdline.txt", "/boot/firmware/cmdline.txt"}) {
    if (machine_.has(file)) facts.boot_file_to_fix = machine_.root + file;
  }
  facts.memory_controller_remedy =
      "Add cgroup_enable=memory to the " +
      (facts.boot_file_to_fix.empty() ? "boot line" : "line in " + facts.boot_file_to_fix) +
      " and reboot";
  return facts;
}

// Only the kernel of Raspberry Pi OS has these two, and its newer versions only the first.
std::optional<int64_t> ArmBoard::throttle_flags() const {
  if (const auto mailbox = os::open_file(machine_.root + "/dev/vcio", O_RDONLY); mailbox.ok())
    return ask_firmware_for_flags(mailbox->get());
  return machine_.number("/sys/devices/platform/soc/soc:firmware/get_throttled", 16);
}

BoardReadings ArmBoard::read() {
  BoardReadings readings = LinuxBoard::read();
  const std::optional<int64_t> known = throttle_flags();
  int64_t flags = known.value_or(0);
  if (!voltage_alarm_file_.empty() && machine_.number(voltage_alarm_file_) == 1)
    flags |= kUndervoltage;
  if (!known && description_.model.starts_with("Raspberry Pi") &&
      readings.temperature_millicelsius >= kThrottlingMillicelsius)
    flags |= kSlowedDown;
  readings.has_undervoltage = (flags & kUndervoltage) != 0;
  readings.is_throttled = (flags & kSlowedDown) != 0;
  flags |= flags >> kSinceBoot;
  if (kernel_log_ && !description_.had_undervoltage && has_logged_undervoltage(kernel_log_.get()))
    flags |= kUndervoltage;
  if ((flags & kUndervoltage) != 0) description_.had_undervoltage = true;
  if ((flags & kSlowedDown) != 0) description_.was_throttled = true;
  return readings;
}

}  // namespace es::board
