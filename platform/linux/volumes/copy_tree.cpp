#include "platform/linux/volumes/copy_tree.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <map>
#include <string>
#include <utility>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::volumes {

namespace {

constexpr int kReadFlags = O_RDONLY | O_NOFOLLOW | O_CLOEXEC;
constexpr size_t kMaxLinkBytes = 4 << 20;  // memory for some 40,000 hard-linked files

// Ignores errors, because the target's file system may not support them.
void copy_extended_attributes(int from, int to) {
  if (flistxattr(from, nullptr, 0) <= 0) return;
  std::string names(XATTR_LIST_MAX, '\0');
  std::string value(XATTR_SIZE_MAX, '\0');
  const ssize_t length = flistxattr(from, names.data(), names.size());
  for (const char* name = names.data(); name - names.data() < length;
       name += std::strlen(name) + 1) {
    const ssize_t size = fgetxattr(from, name, value.data(), value.size());
    if (size >= 0) fsetxattr(to, name, value.data(), static_cast<size_t>(size), 0);
  }
}

// These return false after an error, and errno says why.
bool copy_file(int from, int to, const char* name, os::WritePacer& pacer) {
  const os::FileHandle source(openat(from, name, kReadFlags));
  const os::FileHandle target(openat(to, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!source || !target) return false;
  for (;;) {
    const ssize_t sent = sendfile(target.get(), source.get(), nullptr, 1 << 20);
    if (sent == 0) return copy_attributes(source.get(), target.get()).ok();
    if (sent < 0 ? errno != EINTR : !pacer.wrote(target.get(), static_cast<uint64_t>(sent)).ok())
      return false;
  }
}

bool copy_link_or_pipe(int from, int to, const char* name, const struct stat& info) {
  const bool is_made =
      S_ISLNK(info.st_mode)
          ? symlinkat(os::link_target(from, name).c_str(), to, name) == 0
          : mkfifoat(to, name, 0600) == 0 && fchmodat(to, name, info.st_mode & 0777, 0) == 0;
  return is_made && fchownat(to, name, info.st_uid, info.st_gid, AT_SYMLINK_NOFOLLOW) == 0;
}

class TreeCopy {
 public:
  explicit TreeCopy(int top) : top_(top) {}

  // `path`: of `to` below the top, empty or with a slash at its end.
  Status directory(int from, int to, const std::string& path, size_t depth) {
    if (depth > os::kMaxDepth) return over_limit("its directories are nested too deeply");
    os::DirectoryReader names(os::FileHandle(openat(from, ".", kReadFlags)));
    while (const dirent* one = names ? names.next() : nullptr)
      ES_CHECK(entry(from, to, one->d_name, path + one->d_name, depth));
    return errno == 0 ? Status() : os::os_error("cannot read ./" + path);
  }

 private:
  Status entry(int from, int to, const char* name, const std::string& path, size_t depth) {
    const auto checked = [&](bool is_done) {
      return is_done ? Status() : os::os_error("cannot copy " + path);
    };
    struct stat info{};
    ES_CHECK(checked(fstatat(from, name, &info, AT_SYMLINK_NOFOLLOW) == 0));
    using enum os::WritePacer::Change;
    ES_CHECK(pacer_.changed(to, S_ISDIR(info.st_mode) ? kDirectory : kFile));
    if (S_ISREG(info.st_mode)) return checked(copy_or_link(from, to, name, path, info));
    if (S_ISLNK(info.st_mode) || S_ISFIFO(info.st_mode))
      return checked(copy_link_or_pipe(from, to, name, info));
    if (!S_ISDIR(info.st_mode)) return {};
    ES_CHECK(checked(mkdirat(to, name, 0700) == 0));
    const os::FileHandle source(openat(from, name, kReadFlags | O_DIRECTORY));
    const os::FileHandle target(openat(to, name, kReadFlags | O_DIRECTORY));
    ES_CHECK(checked(source && target));
    ES_CHECK(directory(source.get(), target.get(), path + "/", depth + 1));
    return copy_attributes(source.get(), target.get());
  }

  // Separate copies of hard links would let a small image fill the disk.
  bool copy_or_link(int from, int to, const char* name, const std::string& path,
                    const struct stat& info) {
    if (info.st_nlink < 2) return copy_file(from, to, name, pacer_);
    const auto [first, is_new] = copied_.try_emplace({info.st_dev, info.st_ino}, path);
    if (!is_new) return linkat(top_, first->second.c_str(), to, name, 0) == 0;
    copied_bytes_ += sizeof *first + path.size();
    errno = EMLINK;
    return copied_bytes_ <= kMaxLinkBytes && copy_file(from, to, name, pacer_);
  }

  const int top_;
  os::WritePacer pacer_;
  std::map<std::pair<dev_t, ino_t>, std::string> copied_;
  size_t copied_bytes_ = 0;  // of copied_
};

}  // namespace

Status copy_tree(int from, int to) { return TreeCopy(to).directory(from, to, "", 0); }

// The owner comes first: a change of it clears set-user-ID bits and file capabilities.
Status copy_attributes(int from, int to) {
  struct stat info{};
  if (fstat(from, &info) != 0 || fchown(to, info.st_uid, info.st_gid) != 0 ||
      fchmod(to, info.st_mode & 07777) != 0)
    return os::os_error("cannot copy the owner and mode of a file");
  copy_extended_attributes(from, to);
  const timespec times[] = {info.st_atim, info.st_mtim};
  futimens(to, times);
  return {};
}

// FUSE, as for NTFS and exFAT, may refuse the flag.
bool move_unless_taken(int from, int to, const char* name) {
  if (renameat2(from, name, to, name, RENAME_NOREPLACE) == 0 || errno == EEXIST) return true;
  if (errno != EINVAL && errno != ENOSYS) return false;
  if (struct stat info{}; fstatat(to, name, &info, AT_SYMLINK_NOFOLLOW) == 0) return true;
  return errno == ENOENT && renameat(from, name, to, name) == 0;
}

}  // namespace es::volumes
