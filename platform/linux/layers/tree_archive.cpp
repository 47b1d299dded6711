#include "platform/linux/layers/tree_archive.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

// The files of /proc and /sys do not have the sizes that they claim.
bool is_kernel_filesystem(int directory) {
  struct statfs system{};
  return fstatfs(directory, &system) == 0 &&
         (system.f_type == PROC_SUPER_MAGIC || system.f_type == SYSFS_MAGIC);
}

}  // namespace

Status TreeArchive::find_next() {
  while (!next_ && !levels_.empty()) {
    Level& level = levels_.back();
    const dirent* one = level.names.next();
    if (one == nullptr && errno != 0) return os::os_error("cannot read " + level.path);
    if (one == nullptr) {
      levels_.pop_back();
      continue;
    }
    next_path_ = level.path + one->d_name;
    next_ = os::FileHandle(
        openat(level.names.descriptor(), one->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
    if (!next_ && errno != ENOENT) return os::os_error("cannot open " + next_path_);
  }
  return {};
}

Result<std::optional<TarWriter::Member>> TreeArchive::next_member() {
  for (;;) {
    ES_CHECK(find_next());
    if (!next_) return std::optional<Member>();
    ES_TRY(Member member, describe(std::exchange(next_, {})));
    if (member.entry.kind != TarEntry::Kind::kOther) return std::optional(std::move(member));
  }
}

Result<TarWriter::Member> TreeArchive::describe(const os::FileHandle& file) {
  struct stat info{};
  if (fstat(file.get(), &info) != 0) return os::os_error("cannot read " + next_path_);
  Member member;
  TarEntry& entry = member.entry;
  entry.path = next_path_;
  entry.mode = info.st_mode & 07777;
  entry.uid = info.st_uid;
  entry.gid = info.st_gid;
  entry.modified = info.st_mtim;
  if (S_ISFIFO(info.st_mode)) entry.kind = TarEntry::Kind::kFifo;
  if (S_ISLNK(info.st_mode)) {
    entry.kind = TarEntry::Kind::kSymlink;
    entry.target = os::link_target(file.get(), "");
  }
  if (!S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode)) return member;
  os::FileHandle opened(open(file.proc_path().c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!opened) return os::os_error("cannot open " + next_path_);
  if (S_ISREG(info.st_mode)) {
    entry.kind = TarEntry::Kind::kFile;
    entry.size = static_cast<uint64_t>(info.st_size);
    member.content = std::make_unique<FilePart>(std::move(opened), entry.size);
    return member;
  }
  if (levels_.size() == os::kMaxDepth) return over_limit("the directories are nested too deeply");
  entry.kind = TarEntry::Kind::kDirectory;
  entry.path += "/";
  if (!is_kernel_filesystem(opened.get()))
    levels_.push_back({os::DirectoryReader(std::move(opened)), entry.path});
  return member;
}

}  // namespace es::layers
