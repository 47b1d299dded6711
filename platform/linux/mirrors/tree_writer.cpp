#include "platform/linux/mirrors/tree_writer.h"

#include <fcntl.h>
#include <sys/xattr.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>

#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::mirrors {

namespace {

constexpr uint64_t kDiskBlockBytes = 4096;
// Beside the name. The blocks of a directory are at least half full.
constexpr uint64_t kDirectoryEntryBytes = 12;

// A failure of the disk may pass; all others would repeat.
Status check_call(bool is_done, const char* what) {
  if (is_done) return {};
  const bool is_misfit = errno == ENOENT || errno == EINVAL || errno == ENAMETOOLONG ||
                         errno == ENOTDIR || errno == EISDIR;
  return Error{is_misfit ? Errc::kInvalid : Errc::kIo, os::os_error(what).message};
}

}  // namespace

Status TreeWriter::apply(const Record& change) {
  const bool is_content = change.kind >= Record::kResize && change.kind <= Record::kPunchHole;
  const bool may_keep_file = is_content || change.kind == Record::kSetAttributes;
  if (!may_keep_file || change.path != file_path_) file_ = {};
  Status status;
  if (is_content)
    status = change_content(change);
  else if (change.kind == Record::kRename)
    status = rename(change);
  else if (change.kind == Record::kSetAttributes)
    status = set_attributes(change);
  else
    status = create(change);
  using enum os::WritePacer::Change;
  if (status.ok() && change.kind == Record::kCreate)
    status = pacer_.changed(root_.descriptor(), change.type == S_IFDIR ? kDirectory : kFile);
  return status.ok() ? status : about_file(change.path, status.error());
}

Status TreeWriter::rename(const Record& change) {
  if (Node::open(root_, change.path).ok()) return {};  // before a crash
  ES_TRY(const Node file, Node::open(root_, change.target));
  if (file.type() != S_IFREG && file.type() != S_IFDIR)
    return invalid("it is neither a regular file nor a directory");
  finder_.forget();
  ES_TRY(const auto from, root_.locate(change.target));
  ES_TRY(const auto to, root_.create_parents(change.path));
  return check_call(
      renameat(from.parent.get(), from.name.c_str(), to.parent.get(), to.name.c_str()) == 0,
      "cannot rename it");
}

// Also for kRemove.
Status TreeWriter::create(const Record& change) {
  ES_TRY(const auto place, finder_.locate(change.path));
  const auto [parent, name] = place;
  // Most files are new, and their content follows.
  if (change.kind == Record::kCreate && change.type == S_IFREG) {
    file_ = os::FileHandle(openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    file_path_ = change.path;
    if (file_) return {};
  }
  // The finder has this file's own directory, which stays.
  if (parent == root_.descriptor()) finder_.forget();
  // The pacer keeps files open, and FUSE cannot remove an open file.
  if (change.kind == Record::kRemove) pacer_ = {};
  ES_CHECK(os::remove_tree(parent, name));
  if (change.kind == Record::kRemove) return {};
  int result = 0;
  if (change.type == kHardLink) {
    ES_TRY(const auto first, root_.locate(change.target));
    result = linkat(first.parent.get(), first.name.c_str(), parent, name, 0);
  } else if (change.type == S_IFDIR) {
    result = mkdirat(parent, name, 0700);
  } else if (change.type == S_IFLNK) {
    result = symlinkat(change.target.c_str(), parent, name);
  } else {
    result = mknodat(parent, name, (change.type & S_IFMT) | 0600,
                     std::strtoull(change.target.c_str(), nullptr, 10));
  }
  return check_call(result == 0, "cannot create it");
}

Status TreeWriter::change_content(const Record& change) {
  if (!file_) {
    ES_TRY(const Node node, finder_.open(change.path));
    ES_TRY(file_, node.reopen(O_WRONLY));
    file_path_ = change.path;
  }
  const auto offset = static_cast<off_t>(change.offset);
  const auto length = static_cast<off_t>(change.length);
  if (change.kind == Record::kResize)
    return check_call(ftruncate(file_.get(), length) == 0, "cannot resize it");
  if (change.kind == Record::kPunchHole) {
    // The kernel frees only whole blocks, so a hole at the end must reach beyond the last one.
    const auto size = static_cast<uint64_t>(lseek(file_.get(), 0, SEEK_END));
    const uint64_t padding = change.offset + change.length >= size ? kDiskBlockBytes : 0;
    return check_call(fallocate(file_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset,
                                static_cast<off_t>(change.length + padding)) == 0,
                      "cannot make a hole in it");
  }
  for (size_t at = 0; at < change.data.size();) {
    const ssize_t size = pwrite(file_.get(), &change.data[at], change.data.size() - at,
                                offset + static_cast<off_t>(at));
    ES_CHECK(check_call(size > 0, "cannot write it"));
    at += static_cast<size_t>(size);
  }
  return check_call(pacer_.wrote(file_.get(), change.data.size()).ok(), "cannot write it");
}

// The owner comes first: a change of it clears set-user-ID bits and file capabilities.
Status TreeWriter::set_attributes(const Record& change) {
  const Attributes& wanted = change.attributes;
  const timespec times[] = {to_timespec(wanted.accessed_at), to_timespec(wanted.modified_at)};
  if (const int file = file_.get();
      file_ && wanted.xattrs.empty() && flistxattr(file, nullptr, 0) == 0) {
    return check_call(fchown(file, wanted.uid, wanted.gid) == 0 &&
                          fchmod(file, wanted.mode & 07777) == 0 && futimens(file, times) == 0,
                      "cannot set its owner, mode and times");
  }
  ES_TRY(const Node node, finder_.open(change.path));
  const std::string path = node.handle.proc_path();
  ES_CHECK(check_call(fchownat(node.handle.get(), "", wanted.uid, wanted.gid, AT_EMPTY_PATH) == 0,
                      "cannot set its owner"));
  ES_TRY(const Attributes old, node.attributes());
  for (const auto& [name, value] : old.xattrs) {
    if (!wanted.xattrs.contains(name)) removexattr(path.c_str(), name.c_str());
  }
  for (const auto& [name, value] : wanted.xattrs) {
    if (setxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0) != 0 &&
        refused_attribute_.ok())
      refused_attribute_ =
          about_file(change.path, os::os_error("cannot set an extended attribute"));
  }
  return check_call((node.type() == S_IFLNK || chmod(path.c_str(), wanted.mode & 07777) == 0) &&
                        utimensat(AT_FDCWD, path.c_str(), times, 0) == 0,
                    "cannot set its mode and times");
}

SpaceBudget::Need SpaceBudget::need_of(const Record& change) {
  Need need;
  const bool is_link = change.kind == Record::kCreate && change.type == kHardLink;
  if (change.kind == Record::kCreate && !is_link) need.files = 1;
  const size_t name_begin = change.path.rfind('/') + 1;
  // A rename may create only the directories that the previous one has not.
  if (change.kind == Record::kRename) {
    const std::string parent = change.path.substr(0, name_begin);
    const auto first_new = std::ranges::mismatch(parent, renamed_into_).in1;
    need.files = static_cast<uint64_t>(std::count(first_new, parent.end(), '/'));
    renamed_into_ = parent;
  }
  need.bytes = need.files * kDiskBlockBytes;
  if (change.kind == Record::kRename || is_link)
    need.bytes += 2 * (change.path.size() - name_begin + kDirectoryEntryBytes);
  if (change.kind == Record::kWrite) need.bytes += change.length + 2 * kDiskBlockBytes;
  for (const auto& [name, value] : change.attributes.xattrs)
    need.bytes += kDiskBlockBytes + value.size();
  return need;
}

Status SpaceBudget::take(Need need) {
  // Small, because others write to the disk, too.
  constexpr Need kGrant{256 << 10, 16};
  if (need.bytes > granted_.bytes || need.files > granted_.files) {
    const Need next{need.bytes + kGrant.bytes, need.files + kGrant.files};
    ES_CHECK(os::check_room(os::disk_space(directory_), next.bytes, next.files));
    granted_ = next;
  }
  granted_.bytes -= need.bytes;
  granted_.files -= need.files;
  return {};
}

}  // namespace es::mirrors
