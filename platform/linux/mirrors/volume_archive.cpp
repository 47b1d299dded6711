#include "platform/linux/mirrors/volume_archive.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "platform/linux/layers/decompressor.h"
#include "platform/linux/mirrors/archive_changes.h"
#include "platform/linux/mirrors/tree_writer.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::mirrors {

namespace {

constexpr size_t kMaxExtents = 1 << 20;  // of one file

Status add_content(const Node& node, os::FileHandle opened, ArchivedFile& file) {
  const auto handle = std::make_shared<os::FileHandle>(std::move(opened));
  file.size_bytes = static_cast<uint64_t>(node.info.st_size);
  for (uint64_t at = 0; at < file.size_bytes; at = file.extents.back().end) {
    if (file.extents.size() == kMaxExtents) return over_limit("it has too many holes");
    ES_TRY(const Extent extent, next_extent(handle->get(), at, file.size_bytes));
    file.extents.push_back(extent);
  }
  file.read = [handle](Extent range) -> Result<std::string> {
    std::string bytes(static_cast<size_t>(range.end - range.begin), '\0');
    const ssize_t size =
        pread(handle->get(), bytes.data(), bytes.size(), static_cast<off_t>(range.begin));
    if (size < 0) return os::os_error("cannot read a file of the volume");
    bytes.resize(static_cast<size_t>(size));
    return bytes;
  };
  return {};
}

// Applies changes to a new tree, as long as the disk has room.
class TreeBuilder {
 public:
  explicit TreeBuilder(const layers::RootedDir& root) : writer_(root), space_(root.descriptor()) {}

  Status apply(const Record& change) {
    if (!change.is_change()) return {};
    ES_CHECK(space_.take(space_.need_of(change)));
    ES_CHECK(writer_.apply(change));
    return writer_.refused_attribute();
  }

 private:
  TreeWriter writer_;
  SpaceBudget space_;
};

// Applies changes to a new tree on a file system without owners. A file that it cannot hold is an error,
// because the tasks would otherwise start without it.
class OwnerlessTreeBuilder {
 public:
  explicit OwnerlessTreeBuilder(const layers::RootedDir& root) : root_(root), builder_(root) {}

  Status apply(const Record& change) {
    if (change.kind == Record::kSetAttributes) return set_times(change);
    if (change.kind != Record::kCreate) return builder_.apply(change);
    if (Node::open(root_, change.path).ok())
      return misfit(change.path, "its name differs from another one only in case");
    Status created = builder_.apply(change);
    if (created.ok() || created.error().code == Errc::kLimit || change.type == S_IFREG ||
        change.type == S_IFDIR)
      return created;
    return change.type == kHardLink
               ? copy_file(change.target, change.path)
               : misfit(change.path, "it is a symbolic link or a special file");
  }

 private:
  static Error misfit(const std::string& path, const std::string& why) {
    return about_file(path, unsupported(why + ", which this disk cannot hold; use one with ext4"));
  }

  Status set_times(const Record& change) const {
    ES_TRY(const Node node, Node::open(root_, change.path));
    const timespec times[] = {to_timespec(change.attributes.accessed_at),
                              to_timespec(change.attributes.modified_at)};
    // FAT lets only the owner of the mount set them.
    if (utimensat(AT_FDCWD, node.handle.proc_path().c_str(), times, 0) == 0 || errno == EPERM)
      return {};
    return about_file(change.path, os::os_error("cannot set its times"));
  }

  Status copy_file(const std::string& from, const std::string& to) {
    ES_TRY(const Node node, Node::open(root_, from));
    ES_TRY(os::FileHandle opened, node.reopen(O_RDONLY));
    ES_CHECK(builder_.apply({Record::kCreate, to, {}, S_IFREG}));
    layers::FilePart content(std::move(opened));
    for (uint64_t offset = 0;;) {
      ES_TRY(const std::string_view chunk, content.next());
      if (chunk.empty()) break;
      ES_CHECK(builder_.apply({.kind = Record::kWrite,
                               .path = to,
                               .offset = offset,
                               .length = chunk.size(),
                               .data = std::string(chunk)}));
      offset += chunk.size();
    }
    Record times{.kind = Record::kSetAttributes, .path = to};
    times.attributes.accessed_at = times.attributes.modified_at = to_wall_time(node.info.st_mtim);
    return set_times(times);
  }

  const layers::RootedDir& root_;
  TreeBuilder builder_;
};

Status unpack_with(layers::ByteSource& archive, const layers::RootedDir& root,
                   const ApplyChange& apply) {
  layers::Decompressor plain(archive);
  ES_CHECK(read_changes(plain, &root, apply));
  ES_CHECK(layers::skip_all(plain));
  return os::sync_file_system(root.descriptor()) ? Status()
                                                 : os::os_error("cannot sync the volume");
}

}  // namespace

std::string merge_record_beside(const std::string& data_path) {
  if (!data_path.ends_with("/_data")) return {};
  return os::read_file(data_path + "/.." + volumes::kMergeRecordFile, layers::kMaxFileListBytes)
      .value_or("");
}

VolumeArchive::VolumeArchive(const layers::RootedDir& root, std::function<Status()> at_end,
                             const std::string& data_path)
    : FileArchive(merge_record_beside(data_path)),
      at_end_(std::move(at_end)),
      first_names_(std::make_shared<Spill>(data_path.empty() ? os::temporary_directory()
                                                             : data_path + "/..")),
      files_(root, first_names_.spill()),
      finder_(root) {}

Result<std::optional<ArchivedFile>> VolumeArchive::next_file() {
  ES_TRY(const WalkedFile* const next, files_.next());
  if (next == nullptr) {
    ES_CHECK(at_end_());
    return std::optional<ArchivedFile>();
  }
  Result<ArchivedFile> file = describe(next->path);
  if (!file.ok()) return about_file(next->path, file.error());
  return std::optional(*std::move(file));
}

Result<ArchivedFile> VolumeArchive::describe(const std::string& path) {
  ES_TRY(const Node node, finder_.open(path));
  ArchivedFile file{path, node.type()};
  ES_TRY(os::FileHandle opened, file.type == S_IFREG ? node.reopen(O_RDONLY) : os::FileHandle());
  ES_TRY(file.attributes, node.attributes(opened));
  if (const Entry entry = entry_of(node.info); entry.is_linked) {
    if (const std::optional<std::string> first = first_names_.find(entry.inode.key()))
      return ArchivedFile{path, kHardLink, *first, file.attributes};
    first_names_.put(entry.inode.key(), path);
  }
  if (file.type == S_IFREG) ES_CHECK(add_content(node, std::move(opened), file));
  if (file.type == S_IFCHR || file.type == S_IFBLK) file.target = std::to_string(node.info.st_rdev);
  if (file.type != S_IFLNK) return file;
  file.target = os::link_target(node.handle.get(), "");
  if (file.target.empty()) return os::os_error("cannot read it");
  return file;
}

Status unpack_volume(layers::ByteSource& archive, const layers::RootedDir& root) {
  if (fchmod(root.descriptor(), 0755) != 0) return os::os_error("cannot prepare the volume");
  TreeBuilder builder(root);
  return unpack_with(archive, root, [&](const Record& change) { return builder.apply(change); });
}

Status unpack_without_owners(layers::ByteSource& archive, const layers::RootedDir& root) {
  OwnerlessTreeBuilder builder(root);
  return unpack_with(archive, root, [&](const Record& change) { return builder.apply(change); });
}

Status copy_volume(const layers::RootedDir& from, const layers::RootedDir& to,
                   const std::string& spill_directory, Writers& writers,
                   const os::Cancellation& cancellation) {
  TreeIndex index{.spill = std::make_shared<Spill>(spill_directory)};
  TreeBuilder builder(to);
  TreeDiffer differ(
      from, index, [&](const Record& change) { return builder.apply(change); }, cancellation);
  ES_CHECK(run_rounds({&differ}, [] { return Status(); }, false, writers));
  return {};
}

}  // namespace es::mirrors
