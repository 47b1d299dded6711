#include "platform/linux/mirrors/tree_reader.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/xattr.h>

#include <algorithm>
#include <cerrno>

#include "core/base/text.h"
#include "platform/linux/os/directory.h"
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

// A task has removed or replaced the file since its name was read.
bool has_vanished(int error) {
  return error == ENOENT || error == ENOTDIR || error == ELOOP || error == EINVAL;
}

class TreeScan {
 public:
  TreeScan(const Entries& known, const os::Cancellation& cancellation)
      : known_(known), cancellation_(cancellation) {}

  Status add(int parent, const char* name, const std::string& path, size_t depth) {
    ES_CHECK(cancellation_.check());
    struct stat info{};
    if (fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0) return failure(path);
    if (depth > layers::RootedDir::kMaxDepth || path.size() > layers::RootedDir::kMaxPathBytes)
      return about_file(path, {Errc::kLimit, "its path is too long"});
    Entry entry = entry_of(info);
    if (entry.type == S_IFCHR || entry.type == S_IFBLK) entry.target = std::to_string(info.st_rdev);
    if (entry.type == S_IFLNK && !read_link(parent, name, path, entry)) return failure(path);
    ES_CHECK(budget_.take(IndexBudget::bytes_of(path, entry)));
    if (entry.type != S_IFDIR && info.st_nlink > 1) {
      const auto [first, is_new] = first_names_.try_emplace(entry.inode, path);
      if (!is_new && path < first->second) first->second = path;
    }
    found_[path] = std::move(entry);
    if (!S_ISDIR(info.st_mode)) return {};
    os::FileHandle directory = open_quietly(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    if (!directory) return failure(path);
    os::DirectoryReader names(std::move(directory));
    const std::string prefix = path.empty() ? path : path + "/";
    while (const dirent* one = names ? names.next() : nullptr)
      ES_CHECK(add(names.descriptor(), one->d_name, prefix + one->d_name, depth + 1));
    return errno == 0 ? Status() : failure(path);
  }

  Result<Entries> finish() {
    for (auto& [path, entry] : found_) {
      const auto first = first_names_.find(entry.inode);
      // The number of an inode may have been used again during the scan.
      if (entry.type == S_IFDIR || first == first_names_.end() || first->second == path ||
          found_[first->second].type != entry.type)
        continue;
      ES_CHECK(budget_.take(first->second.size()));
      entry.type = kHardLink;
      entry.target = first->second;
      entry.size = 0;
    }
    return std::move(found_);
  }

 private:
  static Status failure(const std::string& path) {
    if (has_vanished(errno) && !path.empty()) return {};
    return about_file(path, os::os_error("cannot read it"));
  }

  bool read_link(int parent, const char* name, const std::string& path, Entry& entry) const {
    if (const auto old = known_.find(path);
        old != known_.end() && old->second.is_trusted && old->second.type == S_IFLNK &&
        old->second.inode == entry.inode && old->second.changed_at == entry.changed_at) {
      entry.target = old->second.target;
      return true;
    }
    entry.target = os::link_target(parent, name);
    return !entry.target.empty();
  }

  const Entries& known_;
  const os::Cancellation& cancellation_;
  Entries found_;
  std::map<Inode, std::string> first_names_;
  IndexBudget budget_;
};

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
  if (entry.type == S_IFREG) entry.size = static_cast<uint64_t>(info.st_size);
  return entry;
}

Result<Entries> scan_tree(const layers::RootedDir& root, const Entries& known,
                          const os::Cancellation& cancellation) {
  TreeScan scan(known, cancellation);
  ES_CHECK(scan.add(root.descriptor(), ".", "", 0));
  return scan.finish();
}

Result<Node> Node::open(const layers::RootedDir& root, const std::string& path) {
  ES_TRY(const auto place, root.locate(path.empty() ? "." : path));
  Node node;
  node.handle = os::FileHandle(
      openat(place.parent.get(), place.name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  if (node.handle && fstat(node.handle.get(), &node.info) == 0) return node;
  return errno == ENOENT ? invalid("it does not exist") : os::os_error("cannot open it");
}

// Without O_NONBLOCK, a lease of a frozen task would block the call.
Result<os::FileHandle> Node::reopen(int flags) const {
  if (type() != S_IFREG && (flags & O_DIRECTORY) == 0) return invalid("it is not a regular file");
  os::FileHandle file = open_quietly(AT_FDCWD, handle.proc_path().c_str(), flags | O_NONBLOCK);
  if (!file) return os::os_error("cannot open it");
  return file;
}

Result<Attributes> Node::attributes() const {
  Attributes found{info.st_mode & 07777, info.st_uid, info.st_gid, to_wall_time(info.st_mtim),
                   to_wall_time(info.st_atim)};
  const std::string path = handle.proc_path();
  const ssize_t needed = listxattr(path.c_str(), nullptr, 0);
  if (needed == 0 || (needed < 0 && errno == ENOTSUP)) return found;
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
