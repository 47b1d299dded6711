#include "platform/linux/volumes/changed_files.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <cerrno>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file_handle.h"

namespace es::volumes {

namespace {

constexpr int kMaxCheckedDepth = 64;  // Each level holds a descriptor.
constexpr uint32_t kXfsMagic = 0x58465342;
constexpr uint32_t kZfsMagic = 0x2fc12fc1;

enum class FileTimes : uint8_t { kReliable, kUnreliable, kIrrelevant };

FileTimes file_times_of(int file) {
  struct statfs disk{};
  if (fstatfs(file, &disk) != 0) return FileTimes::kUnreliable;
  switch (static_cast<uint32_t>(disk.f_type)) {
    case EXT4_SUPER_MAGIC:
    case BTRFS_SUPER_MAGIC:
    case F2FS_SUPER_MAGIC:
    case TMPFS_MAGIC:
    case OVERLAYFS_SUPER_MAGIC:
    case kXfsMagic:
    case kZfsMagic:
      return FileTimes::kReliable;
    case SYSFS_MAGIC:
    case PROC_SUPER_MAGIC:
    case DEVPTS_SUPER_MAGIC:
      return FileTimes::kIrrelevant;
    default:
      return FileTimes::kUnreliable;
  }
}

// With inodes of 128 bytes, ext4 has only whole seconds.
bool is_after(const statx_timestamp& time, WallTime since) {
  const int64_t since_s = since.ns / seconds(1).ns;
  if (time.tv_sec != since_s) return time.tv_sec > since_s;
  return time.tv_nsec == 0 || time.tv_nsec > since.ns % seconds(1).ns;
}

// The time of birth shows the files that tar or rsync have made, whatever times these have set.
bool is_entry_unchanged(int parent, const char* name, int depth, WallTime since,
                        const os::Cancellation& cancellation) {
  const bool follows = depth == 0;
  struct statx info{};
  if (!cancellation.check().ok() || depth > kMaxCheckedDepth ||
      statx(parent, name, follows ? 0 : AT_SYMLINK_NOFOLLOW, STATX_TYPE | STATX_MTIME | STATX_BTIME,
            &info) != 0)
    return false;
  const bool is_directory = S_ISDIR(info.stx_mode);
  if (!is_directory && !S_ISREG(info.stx_mode)) return true;  // Its parent shows its creation.
  const bool is_new = is_after(info.stx_mtime, since) ||
                      ((info.stx_mask & STATX_BTIME) != 0 && is_after(info.stx_btime, since));
  if (!is_directory && !follows) return !is_new;

  const int flags = is_directory ? O_RDONLY | O_DIRECTORY : O_PATH;
  os::FileHandle file(openat(parent, name, flags | O_CLOEXEC | (follows ? 0 : O_NOFOLLOW)));
  const FileTimes times = file ? file_times_of(file.get()) : FileTimes::kUnreliable;
  if (times != FileTimes::kReliable) return times == FileTimes::kIrrelevant;
  if (is_new || !is_directory) return !is_new;
  os::DirectoryReader reader(std::move(file));
  if (!reader) return false;
  while (const dirent* const entry = reader.next()) {
    if (!is_entry_unchanged(reader.descriptor(), entry->d_name, depth + 1, since, cancellation))
      return false;
  }
  return errno == 0;
}

}  // namespace

bool is_unchanged_since(const std::string& path, WallTime since,
                        const os::Cancellation& cancellation) {
  return is_entry_unchanged(AT_FDCWD, path.c_str(), 0, since, cancellation);
}

}  // namespace es::volumes
