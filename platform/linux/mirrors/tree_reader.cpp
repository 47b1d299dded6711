#include "platform/linux/mirrors/tree_reader.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/xattr.h>

#include <linux/magic.h>
#include <sys/vfs.h>
#include <algorithm>
#include <cerrno>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

constexpr int64_t kNsPerSecond = 1'000'000'000;

// O_NOATIME needs the file's owner, or root.
os::FileHandle open_quietly(int directory, const char* path, int flags) {
  os::FileHandle file(openat(directory, path, flags | O_CLOEXEC | O_NOATIME));
  if (file || errno != EPERM) return file;
  return os::FileHandle(openat(directory, path, flags | O_CLOEXEC));
}

// A task may have removed or replaced the file since its name was read.
Status check_vanished(const std::string& path) {
  if (!path.empty() && (errno == ENOENT || errno == ENOTDIR || errno == ELOOP || errno == EINVAL))
    return {};
  return about_file(path, os::os_error("cannot read it"));
}

Status check_vanished(const std::string& path, const Error& error) {
  return error.code == Errc::kInvalid ? Status() : about_file(path, error);
}

}  // namespace

timespec to_timespec(WallTime time) {
  const bool borrows = time.ns % kNsPerSecond < 0;
  timespec converted{};
  converted.tv_sec = time.ns / kNsPerSecond - (borrows ? 1 : 0);
  converted.tv_nsec = static_cast<long>(time.ns % kNsPerSecond + (borrows ? kNsPerSecond : 0));
  return converted;
}

Entry entry_of(const struct stat& info) {
  Entry entry;
  entry.type = info.st_mode & S_IFMT;
  entry.inode = {info.st_dev, info.st_ino};
  entry.changed_at = to_wall_time(info.st_ctim);
  entry.modified_at = to_wall_time(info.st_mtim);
  entry.is_linked = entry.type != S_IFDIR && info.st_nlink > 1;
  if (entry.type == S_IFREG) entry.size = static_cast<uint64_t>(info.st_size);
  return entry;
}

bool has_reliable_change_times(int file) {
  struct statfs disk{};
  if (fstatfs(file, &disk) != 0) return false;
  const auto type = static_cast<uint32_t>(disk.f_type);
  return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC ||
         type == F2FS_SUPER_MAGIC;
}

Result<std::pair<int, const char*>> FileFinder::locate(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == path.npos) return std::pair(root_.descriptor(), path.empty() ? "." : path.c_str());
  if (!parent_ || std::string_view(path).substr(0, slash) != parent_path_) {
    forget();
    parent_path_.assign(path, 0, slash);
    ES_TRY(parent_, root_.directory(parent_path_));
  }
  return std::pair(parent_.get(), &path[slash + 1]);
}

Result<Node> FileFinder::open(const std::string& path) {
  ES_TRY(const auto place, locate(path));
  Node node;
  node.handle = os::FileHandle(openat(place.first, place.second, O_PATH | O_NOFOLLOW | O_CLOEXEC));
  if (node.handle && fstat(node.handle.get(), &node.info) == 0) return node;
  return errno == ENOENT ? invalid("it does not exist") : os::os_error("cannot open it");
}

Result<bool> FileFinder::stat(const std::string& path, struct stat& info) {
  if (root_.is_hidden(path)) return false;
  const auto place = locate(path);
  if (!place.ok() || fstatat(place->first, place->second, &info, AT_SYMLINK_NOFOLLOW) != 0) {
    ES_CHECK(place.ok() ? check_vanished(path) : check_vanished(path, place.error()));
    return false;
  }
  // FUSE may cache the size and the times for each name apart, and so hide a write under another name.
  if (struct stat fresh{};
      S_ISREG(info.st_mode) && info.st_nlink > 1 &&
      fstatat(place->first, place->second, &fresh, AT_SYMLINK_NOFOLLOW | AT_STATX_FORCE_SYNC) == 0)
    info = fresh;
  if (path.size() > layers::RootedDir::kMaxPathBytes ||
      static_cast<size_t>(std::ranges::count(path, '/')) >= layers::RootedDir::kMaxDepth)
    return about_file(path, {Errc::kLimit, "its path is too long"});
  return true;
}

Result<std::string> FileFinder::link_target(const std::string& path) {
  const auto place = locate(path);
  std::string target = place.ok() ? os::link_target(place->first, place->second) : "";
  if (target.empty())
    ES_CHECK(place.ok() ? check_vanished(path) : check_vanished(path, place.error()));
  return target;
}

Result<os::FileHandle> FileFinder::open_directory(const std::string& path) {
  const auto place = locate(path);
  os::FileHandle directory =
      place.ok() ? open_quietly(place->first, place->second, O_RDONLY | O_DIRECTORY | O_NOFOLLOW)
                 : os::FileHandle();
  if (!directory) ES_CHECK(place.ok() ? check_vanished(path) : check_vanished(path, place.error()));
  return directory;
}

Result<Node> Node::open(const layers::RootedDir& root, const std::string& path) {
  return FileFinder(root).open(path);
}

// Without O_NONBLOCK, a lease of a frozen task would block the call.
Result<os::FileHandle> Node::reopen(int flags) const {
  if (type() != S_IFREG && (flags & O_DIRECTORY) == 0) return invalid("it is not a regular file");
  os::FileHandle file = open_quietly(AT_FDCWD, handle.proc_path().c_str(), flags | O_NONBLOCK);
  if (!file) return os::os_error("cannot open it");
  return file;
}

Result<Attributes> Node::attributes(const os::FileHandle& reopened) const {
  Attributes found{info.st_mode & 07777, info.st_uid, info.st_gid, to_wall_time(info.st_mtim),
                   to_wall_time(info.st_atim)};
  const ssize_t needed = reopened ? flistxattr(reopened.get(), nullptr, 0)
                                  : listxattr(handle.proc_path().c_str(), nullptr, 0);
  if (needed == 0 || (needed < 0 && errno == ENOTSUP)) return found;
  const std::string path = handle.proc_path();
  std::string names(XATTR_LIST_MAX, '\0');
  std::string value(XATTR_SIZE_MAX, '\0');
  const ssize_t length = listxattr(path.c_str(), names.data(), names.size());
  if (length < 0) return os::os_error("cannot list its extended attributes");
  names.resize(static_cast<size_t>(length));
  size_t bytes = names.size();
  for (const std::string_view name : split_nonempty(names, '\0')) {
    const ssize_t size = getxattr(path.c_str(), name.data(), value.data(), value.size());
    if (size < 0 && errno == ENODATA) continue;
    if (size < 0) return os::os_error("cannot read its extended attributes");
    if ((bytes += static_cast<size_t>(size)) > kMaxXattrBytes)
      return over_limit("its extended attributes are larger than 256 KiB");
    found.xattrs[std::string(name)].assign(value, 0, static_cast<size_t>(size));
  }
  return found;
}

Result<Extent> next_extent(int file, uint64_t from, uint64_t size) {
  const off_t begin = lseek(file, static_cast<off_t>(from), SEEK_DATA);
  const off_t end = begin < 0 ? begin : lseek(file, begin, SEEK_HOLE);
  if (end < 0 && errno != ENXIO) return os::os_error("cannot find its holes");
  if (end < 0) return Extent{size, size};
  // Not empty, even if a hole was punched between the two calls, so that callers advance.
  return Extent{std::min(static_cast<uint64_t>(begin), size),
                std::min(static_cast<uint64_t>(std::max(end, begin + 1)), size)};
}

}  // namespace es::mirrors
