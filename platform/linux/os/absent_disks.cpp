#include "platform/linux/os/absent_disks.h"

#include <sys/sysmacros.h>

#include <algorithm>
#include <map>

#include "core/base/text.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"

namespace es::os {

namespace {

// Leaves out swap and the root.
std::vector<std::string> listed_mount_points(std::string fstab) {
  std::ranges::replace(fstab, '\t', ' ');
  std::vector<std::string> paths;
  for (const std::string_view line : split_nonempty(fstab, '\n')) {
    const auto fields = split_nonempty(line, ' ');
    if (fields.size() < 3 || fields[0].starts_with('#') || !fields[1].starts_with('/') ||
        fields[2] == "swap" ||
        (fields.size() > 3 && std::ranges::count(split_nonempty(fields[3], ','), "noauto") > 0))
      continue;
    if (std::string path = plain_mount_point(fields[1]); path != "/")
      paths.push_back(std::move(path));
  }
  return paths;
}

}  // namespace

AbsentDisks::AbsentDisks(std::string_view fstab, std::string_view mountinfo) {
  std::map<std::string, dev_t> mounted;  // the last mount at a path hides the earlier ones
  for (const MountEntry& one : parse_mountinfo(mountinfo)) mounted[one.mount_point] = one.device;
  if (mounted.empty()) return;
  for (const std::string& path : listed_mount_points(std::string(fstab))) {
    const std::string resolved = mounted.contains(path) ? path : resolved_path(path);
    const auto mount = mounted.find(resolved);
    if (!resolved.empty() && mount != mounted.end() &&
        (major(mount->second) == 0 || has_block_device(mount->second) || !exists("/sys/dev/block")))
      continue;
    mount_points_.push_back(path);
    if (!resolved.empty() && resolved != path) mount_points_.push_back(resolved);
  }
}

AbsentDisks AbsentDisks::read() {
  const std::string fstab = read_small_file("/etc/fstab").value_or("");
  if (listed_mount_points(fstab).empty()) return {};
  return {fstab, read_mountinfo()};
}

std::string AbsentDisks::mount_point_of(std::string_view path) const {
  for (const std::string& one : mount_points_) {
    if (path == one || path.starts_with(one + "/")) return one;
  }
  return {};
}

}  // namespace es::os
