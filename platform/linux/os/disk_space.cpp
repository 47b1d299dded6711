#include "platform/linux/os/disk_space.h"

#include <sys/statvfs.h>

#include "core/base/amount.h"

namespace es::os {

static DiskSpace space_of(const struct statvfs& info) {
  const auto number = [](uint64_t value) {
    return static_cast<int64_t>(std::min<uint64_t>(value, INT64_MAX / 2));
  };
  return {number(uint64_t{info.f_blocks} * info.f_frsize),
          number(uint64_t{info.f_bavail} * info.f_frsize), number(info.f_files),
          number(info.f_favail)};
}

DiskSpace disk_space(const std::string& path) {
  struct statvfs info{};
  return statvfs(path.c_str(), &info) == 0 ? space_of(info) : DiskSpace();
}

DiskSpace disk_space(int file) {
  struct statvfs info{};
  return fstatvfs(file, &info) == 0 ? space_of(info) : DiskSpace();
}

Status check_room(const DiskSpace& disk, uint64_t bytes, uint64_t inodes, Room limit) {
  const auto needed_bytes = static_cast<int64_t>(std::min<uint64_t>(bytes, INT64_MAX));
  if (disk.room(needed_bytes, static_cast<int64_t>(inodes)) < limit) return {};
  const bool has_bytes =
      DiskSpace{disk.total_bytes, disk.available_bytes}.room(needed_bytes) < limit;
  return Error{Errc::kLimit,
               "the disk is almost full: " +
                   (has_bytes ? std::to_string(disk.available_inodes) + " inodes"
                              : human_size(static_cast<uint64_t>(disk.available_bytes))) +
                   " are free, and a part must stay so; remove what you do not need",
               Reason::kNoRoom};
}

}  // namespace es::os
