#include "platform/linux/os/block_device.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"

namespace es::os {

namespace {

std::string file_of(dev_t device) {
  std::string file = sysfs_directory(device) + "/stat";
  return exists(file) ? file : std::string();
}

// `device` is a directory of sysfs. That of a partition lies in that of its disk.
void add_disks(const std::string& device, std::set<std::string>& disks) {
  const std::vector<std::string> below = list_names(device + "/slaves").value_or({});
  for (const std::string& name : below) add_disks("/sys/class/block/" + name, disks);
  if (below.empty())
    disks.insert(resolved_path(exists(device + "/partition") ? device + "/.." : device));
}

}  // namespace

std::set<std::string> disks_of(const std::string& path) {
  struct stat info{};
  const std::string file = stat(path.c_str(), &info) == 0 && S_ISBLK(info.st_mode)
                               ? file_of(info.st_rdev)
                               : block_counters_file(resolved_path(path));
  std::set<std::string> disks;
  if (!file.empty()) add_disks(file.substr(0, file.rfind('/')), disks);
  return disks;
}

std::string sysfs_directory(uint64_t device) {
  return "/sys/dev/block/" + std::to_string(major(device)) + ":" + std::to_string(minor(device));
}

uint64_t device_of(const std::string& path) {
  struct stat info{};
  return stat(path.c_str(), &info) == 0 ? info.st_dev : 0;
}

bool has_block_device(uint64_t device) { return exists(sysfs_directory(device)); }

std::set<uint64_t> mounted_block_devices(int64_t pid) {
  std::set<uint64_t> devices;
  for (const MountEntry& one : parse_mountinfo(read_mountinfo(std::to_string(pid)))) {
    if (major(one.device) != 0) devices.insert(one.device);
  }
  return devices;
}

std::string block_counters_file(const std::string& path) {
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return {};
  if (std::string file = file_of(info.st_dev); !file.empty()) return file;
  // Btrfs gives files a device number of its own. The last mount above the path names the real one.
  std::string source;
  for (const MountEntry& one : parse_mountinfo(read_mountinfo())) {
    if (one.mount_point == "/" || (path + "/").starts_with(one.mount_point + "/"))
      source = one.source;
  }
  const bool is_device =
      source.starts_with("/dev/") && stat(source.c_str(), &info) == 0 && S_ISBLK(info.st_mode);
  return is_device ? file_of(info.st_rdev) : std::string();
}

bool share_a_disk(const std::string& first, const std::string& second) {
  if (device_of(first) == device_of(second)) return device_of(first) != 0;
  const std::set<std::string> disks = disks_of(first);
  return std::ranges::any_of(disks_of(second),
                             [&](const std::string& disk) { return disks.contains(disk); });
}

std::optional<BlockCounters> read_block_counters(const std::string& file) {
  constexpr size_t kReads = 0, kWrites = 4, kWrittenSectors = 6, kInFlight = 8, kIoTicks = 9;
  constexpr size_t kDiscards = 11, kDiscardTicks = 14;  // since Linux 4.19
  constexpr uint64_t kStatSectorBytes = 512;
  const std::string text = read_small_file(file).value_or("");
  const auto columns = split_nonempty(text, ' ');
  if (columns.size() <= kIoTicks) return std::nullopt;
  const auto column = [&](size_t index) -> uint64_t {
    return index < columns.size() ? leading_number<uint64_t>(columns[index]) : 0;
  };
  return BlockCounters{.completed_writes = column(kWrites) + column(kDiscards),
                       .busy_ms = column(kIoTicks),
                       .requests_in_flight = column(kInFlight),
                       .completed_reads = column(kReads),
                       .discard_ms = column(kDiscardTicks),
                       .written_bytes = column(kWrittenSectors) * kStatSectorBytes};
}

}  // namespace es::os
