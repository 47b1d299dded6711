#include "services/daemon/pressure/disk_usage.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/open_inside.h"

namespace es::daemon {

namespace {

void add_usage(int parent, const char* name, uint64_t device, size_t depth,
               const os::Cancellation& cancellation, DirectoryUsage& sum) {
  struct stat info{};
  if (fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0 || info.st_dev != device) return;
  const bool is_directory = S_ISDIR(info.st_mode);
  const int64_t links =
      is_directory ? 1 : std::max<int64_t>(static_cast<int64_t>(info.st_nlink), 1);
  sum.bytes += int64_t{info.st_blocks} * 512 / links;
  sum.inodes += links == 1;
  sum.changed_at = std::max(sum.changed_at, WallTime{} + seconds(info.st_ctime));
  if (!is_directory || depth == os::kMaxDepth || !cancellation.check().ok()) return;
  os::DirectoryReader names(
      os::FileHandle(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)));
  while (const dirent* entry = names ? names.next() : nullptr)
    add_usage(names.descriptor(), entry->d_name, device, depth + 1, cancellation, sum);
}

}  // namespace

std::vector<DirectoryUsage> usage_by_directory(const std::string& parent, const std::string& below,
                                               uint64_t device,
                                               const os::Cancellation& cancellation) {
  std::vector<DirectoryUsage> all;
  os::DirectoryReader names(parent);
  while (const dirent* entry = names ? names.next() : nullptr) {
    DirectoryUsage usage{entry->d_name, 0, {}};
    add_usage(names.descriptor(), (usage.name + "/" + below).c_str(), device, 0, cancellation,
              usage);
    if (usage.bytes > 0 || usage.inodes > 1) all.push_back(std::move(usage));
  }

  return all;
}

}  // namespace es::daemon
