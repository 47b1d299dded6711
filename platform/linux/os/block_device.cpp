#include "platform/linux/os/block_device.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::os {

namespace {

constexpr size_t kMaxMountInfoBytes = 1 << 20;

std::string sysfs_directory(dev_t device) {
  return "/sys/dev/block/" + std::to_string(major(device)) + ":" + std::to_string(minor(device));
}

std::string file_of(dev_t device) {
  std::string file = sysfs_directory(device) + "/stat";
  return exists(file) ? file : std::string();
}

}  // namespace

uint64_t device_of(const std::string& path) {
  struct stat info{};
  return stat(path.c_str(), &info) == 0 ? info.st_dev : 0;
}

bool has_block_device(uint64_t device) { return exists(sysfs_directory(device)); }

// The third field of a line is MAJOR:MINOR (proc_pid_mountinfo(5)).
std::set<uint64_t> mounted_block_devices(int64_t pid) {
  const std::string mounts =
      read_small_file("/proc/" + std::to_string(pid) + "/mountinfo", kMaxMountInfoBytes)
          .value_or("");
  std::set<uint64_t> devices;
  for (const std::string_view line : split_nonempty(mounts, '\n')) {
    const auto [first, second] = cut_at(cut_at(cut_at(line, ' ').second, ' ').second, ':');
    if (const auto number = leading_number<unsigned>(first); number != 0)
      devices.insert(makedev(number, leading_number<unsigned>(second)));
  }
  return devices;
}

std::string block_counters_file(const std::string& path) {
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return {};
  if (std::string file = file_of(info.st_dev); !file.empty()) return file;
  // Btrfs gives files a device number of its own. The last mount above the path names the real one.
  const std::string mounts = read_small_file("/proc/self/mounts", kMaxMountInfoBytes).value_or("");
  std::string source;
  for (const std::string_view line : split_nonempty(mounts, '\n')) {
    const auto [device, rest] = cut_at(line, ' ');
    const std::string target(cut_at(rest, ' ').first);
    if (target == "/" || (path + "/").starts_with(target + "/")) source = device;
  }
  const bool is_device =
      source.starts_with("/dev/") && stat(source.c_str(), &info) == 0 && S_ISBLK(info.st_mode);
  return is_device ? file_of(info.st_rdev) : std::string();
}

std::optional<BlockCounters> read_block_counters(const std::string& file) {
  constexpr size_t kWrites = 4, kInFlight = 8, kIoTicks = 9;
  const std::string text = read_small_file(file).value_or("");
  const auto columns = split_nonempty(text, ' ');
  if (columns.size() <= kIoTicks) return std::nullopt;
  return BlockCounters{leading_number<uint64_t>(columns[kWrites]),
                       leading_number<uint64_t>(columns[kIoTicks]),
                       leading_number<uint64_t>(columns[kInFlight])};
}

}  // namespace es::os
