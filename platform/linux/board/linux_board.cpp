#include "platform/linux/board/linux_board.h"

#include <sched.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/os/file.h"

namespace es::board {

namespace {

constexpr int64_t kSectorBytes = 512;  // the unit of /sys/block, whatever the device uses
constexpr const char* kFrequencyDirectory = "/sys/devices/system/cpu/cpu0/cpufreq/";

// Returns 0 for a missing or impossible count.
int64_t scale_count(std::optional<int64_t> count, int64_t unit) {
  return count && *count > 0 && *count <= INT64_MAX / unit ? *count * unit : 0;
}

// The CPUs that this process may use, as nproc(1) counts them.
int64_t usable_cpus() {
  cpu_set_t set;
  CPU_ZERO(&set);
  return sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;
}

// See os-release(5).
std::string distribution_name(std::string_view os_release) {
  std::string name(value_of(os_release, "PRETTY_NAME"));
  std::erase_if(name, [](char c) { return c == '"' || c == '\''; });
  return name;
}

// An eMMC estimates the wear of its two kinds of cells in steps of 10 % (JESD84-B51,
// DEVICE_LIFE_TIME_EST_TYP_A and _B): "0x01 0x03". The standard for SD cards has no such register.
Card read_card(const Machine& machine, const std::string& directory) {
  constexpr int64_t kLifeExceeded = 0x0b;
  Card card;
  card.kind = machine.text(directory + "device/type") == "MMC" ? "eMMC" : "SD";
  card.name = sanitize_text(machine.text(directory + "device/name"));
  card.made = sanitize_text(machine.text(directory + "device/date"));
  card.size_bytes = scale_count(machine.number(directory + "size"), kSectorBytes);
  const std::string estimates = machine.text(directory + "device/life_time");
  for (const std::string_view estimate : split_nonempty(estimates, ' ')) {
    const int64_t step = first_number(estimate, 16).value_or(0);
    if (step > 0 && step <= kLifeExceeded)
      card.wear_percent = std::max(card.wear_percent, static_cast<uint32_t>(step * 10));
  }
  const int64_t spare = machine.number(directory + "device/pre_eol_info", 16).value_or(0);
  if (spare > 0 && spare <= static_cast<int64_t>(SpareBlocks::kUrgent))
    card.spare_blocks = static_cast<SpareBlocks>(spare);
  return card;
}

WatchdogState watchdog_state(const Machine& machine) {
  const std::string directory = "/sys/class/watchdog/watchdog0";
  if (machine.text(directory + "/state") == "active") return WatchdogState::kActive;
  return machine.has(directory) ? WatchdogState::kPresent : WatchdogState::kNone;
}

}  // namespace

LinuxBoard::LinuxBoard(Machine machine) : machine_(std::move(machine)) {
  const std::string first_mapping =
      os::read_small_file(machine_.root + "/proc/self/smaps", 1'024).value_or("");
  description_.page_bytes =
      scale_count(first_number(value_of(first_mapping, "KernelPageSize")), 1'024);
  description_.watchdog = watchdog_state(machine_);
  for (const char* type : {"MMC", "SD"}) {
    if (card_directory_.empty())
      card_directory_ = machine_.find("/sys/block/mmcblk", "device/type", type);
  }
  if (!card_directory_.empty()) description_.card = read_card(machine_, card_directory_);
}

ports::HostInfo LinuxBoard::host_info() const {
  ports::HostInfo info;
  info.kernel_release = machine_.text("/proc/sys/kernel/osrelease");
  info.os_name = distribution_name(machine_.text("/etc/os-release"));
  info.platform.os = "linux";
  info.memory_bytes =
      scale_count(first_number(value_of(machine_.text("/proc/meminfo"), "MemTotal")), 1'024);
  info.cpu_count = usable_cpus();
  const cgroup::Host cgroups = cgroup::detect(machine_.root);
  info.memory_controller = cgroups.has("memory");
  info.cpu_controller = cgroups.has("cpu");
  info.pids_controller = cgroups.has("pids");
  return info;
}

BoardReadings LinuxBoard::read() {
  constexpr size_t kWrittenSectors = 6;  // the kernel's Documentation/block/stat.rst
  const auto hertz = [this](const char* name) {
    return scale_count(machine_.number(std::string(kFrequencyDirectory) + name), 1'000);
  };
  BoardReadings readings;
  if (!temperature_file_.empty())
    readings.temperature_millicelsius = machine_.number(temperature_file_);
  readings.cpu_hz = hertz("scaling_cur_freq");
  if (readings.cpu_hz != 0) readings.cpu_max_hz = hertz("cpuinfo_max_freq");
  if (card_directory_.empty()) return readings;
  const std::string statistics = machine_.text(card_directory_ + "stat");
  if (const auto columns = split_nonempty(statistics, ' '); columns.size() > kWrittenSectors)
    readings.card_written_bytes = scale_count(first_number(columns[kWrittenSectors]), kSectorBytes);
  return readings;
}

bool cmdline_has(std::string_view line, std::string_view word) {
  return std::ranges::count(split_nonempty(trimmed(line), ' '), word) > 0;
}

}  // namespace es::board
