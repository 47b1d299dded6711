#include "platform/linux/layers/tree_extractor.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "core/base/utf8.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::layers {

namespace {

struct Root {
  int descriptor;
  os::Links links;

  os::FileHandle open_directory(const std::string& path) const {
    return os::open_inside(descriptor, path, O_RDONLY | O_DIRECTORY, links);
  }
};

// Creates missing parents. Pre: `path` has a slash.
RootedDir::Location locate_inside(const Root& root, const std::string& path) {
  const std::string parent = path.substr(0, path.rfind('/'));
  RootedDir::Location location{root.open_directory(parent), path.substr(parent.size() + 1)};
  if (location.parent || errno != ENOENT || parent.find('/') == parent.npos) return location;
  const RootedDir::Location above = locate_inside(root, parent);
  if (mkdirat(above.parent.get(), above.name.c_str(), 0755) == 0)
    location.parent = root.open_directory(parent);
  return location;
}

Status check_call(bool has_succeeded) {
  if (has_succeeded) return {};
  return errno == ELOOP ? invalid("a symbolic link is in the way; remove it")
                        : os::os_error("cannot write");
}

Status finish_file(const os::FileHandle& file, const TarEntry& entry) {
  const timespec times[2] = {{0, UTIME_OMIT}, entry.modified};
  return check_call(file && fchown(file.get(), entry.uid, entry.gid) == 0 &&
                    fchmod(file.get(), entry.mode) == 0 && futimens(file.get(), times) == 0);
}

// A file that is a mount point cannot be replaced, so its content is.
Status extract_file(const RootedDir::Location& location, const TarEntry& entry, TarReader& tar,
                    bool is_mount_point) {
  const int flags = is_mount_point ? O_NOFOLLOW | O_NONBLOCK : O_CREAT | O_EXCL;
  const os::FileHandle file(
      openat(location.parent.get(), location.name.c_str(), O_WRONLY | O_CLOEXEC | flags, 0600));
  ES_CHECK(check_call(file && ftruncate(file.get(), 0) == 0));  // fails unless it is a regular file
  os::WritePacer pacer;
  for (;;) {
    ES_TRY(const TarReader::Chunk chunk, tar.content());
    if (chunk.bytes.empty()) break;
    ES_CHECK(check_call(lseek(file.get(), static_cast<off_t>(chunk.offset), SEEK_SET) >= 0 &&
                        pacer.write(file.get(), chunk.bytes).ok()));
  }
  // The file may end with a hole.
  ES_CHECK(check_call(ftruncate(file.get(), static_cast<off_t>(entry.size)) == 0));
  return finish_file(file, entry);
}

Status extract_entry(const Root& root, const std::string& directory, const TarEntry& entry,
                     TarReader& tar) {
  using enum TarEntry::Kind;
  ES_TRY(const std::string path, RootedDir::clean(entry.path));
  if (path.empty()) return {};
  if (entry.kind > kFifo) return invalid("device nodes are refused");
  const RootedDir::Location location = locate_inside(root, directory + path);
  const int parent = location.parent.get();
  const char* const name = location.name.c_str();
  ES_CHECK(check_call(parent >= 0));
  if (entry.kind == kDirectory) {
    ES_CHECK(check_call(mkdirat(parent, name, 0700) == 0 || errno == EEXIST));
    return finish_file(root.open_directory(directory + path), entry);
  }
  const bool is_free = unlinkat(parent, name, 0) == 0 || errno == ENOENT;
  ES_CHECK(check_call(is_free || (errno == EBUSY && entry.kind == kFile)));
  if (entry.kind == kFile) return extract_file(location, entry, tar, !is_free);
  if (entry.kind == kHardLink) {
    ES_TRY(const std::string target_path, RootedDir::clean(entry.target));
    const RootedDir::Location target = locate_inside(root, directory + target_path);
    return check_call(linkat(target.parent.get(), target.name.c_str(), parent, name, 0) == 0);
  }
  const int made = entry.kind == kFifo ? mkfifoat(parent, name, entry.mode)
                                       : symlinkat(entry.target.c_str(), parent, name);
  return check_call(made == 0 &&
                    fchownat(parent, name, entry.uid, entry.gid, AT_SYMLINK_NOFOLLOW) == 0);
}

}  // namespace

Status extract_tree(ByteSource& archive, int root, const std::string& directory, os::Links links,
                    const AdaptEntry& adapt) {
  Decompressor plain(archive);
  TarReader tar(plain);
  for (TarEntry entry;;) {
    ES_TRY(const bool has_more, tar.next(entry));
    if (!has_more) return skip_all(plain);
    if (adapt) adapt(entry);
    if (const Status done = extract_entry({root, links}, "./" + directory + "/", entry, tar);
        !done.ok())
      return prefixed(shortened(entry.path) + ": ", done.error());
  }
}

}  // namespace es::layers
