#include "platform/linux/layers/layer_directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "core/base/utf8.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

// It creates each name once, in a directory that it has created itself, so it meets no link.
class DirectoryWriter {
 public:
  DirectoryWriter(const LayerTree& tree, const ExtentTable& extents, const std::string& packs_dir,
                  const os::FileHandle& root, const LayerLimits& limits)
      : tree_(tree),
        extents_(extents),
        packs_(packs_dir),
        root_(root),
        space_(root.get(), limits) {}

  // `path`: empty, or with a slash at its end. LayerTree bounds the depth.
  Status fill(const os::FileHandle& directory, LayerTree::InodeId id, const std::string& path);
  Status set_metadata(const os::FileHandle& parent, const std::string& name, LayerTree::InodeId id);

 private:
  // Returns false if nothing is left to do for this name.
  Result<bool> create(int parent, const char* name, LayerTree::InodeId id);
  Status write_content(int file, const LayerTree::Inode& inode);

  const LayerTree& tree_;
  const ExtentTable& extents_;
  PackReader packs_;
  const os::FileHandle& root_;
  SpaceGuard space_;
  os::WritePacer pacer_;
  const ScratchVector<uint32_t>& name_counts_ = tree_.count_names();
  using Paths = ScratchMap<LayerTree::InodeId, std::string_view>;
  Paths& first_paths_ = make_in<Paths>(tree_.memory());  // of those with several names
};

Status DirectoryWriter::fill(const os::FileHandle& directory, LayerTree::InodeId id,
                             const std::string& path) {
  for (const auto& [key, child] : tree_.children(id)) {
    const std::string name(key.second);
    const auto failed = [&](const Error& error) {
      return prefixed("\"" + shortened(path + name) + "\": ", error);
    };
    const Result<bool> is_new = create(directory.get(), name.c_str(), child);
    if (!is_new.ok()) return failed(is_new.error());
    if (!*is_new) continue;
    if (name_counts_[child] > 1) first_paths_[child] = tree_.memory().copy(path + name);
    ES_CHECK(tree_.memory().status());
    if (S_ISDIR(tree_.inode(child).mode)) {
      const os::FileHandle below(
          openat(directory.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
      if (!below) return failed(os::os_error("cannot open a directory"));
      ES_CHECK(fill(below, child, path + name + "/"));
    }
    // Only now, because entries change the time of their directory, and inherit its default ACL.
    if (const Status set = set_metadata(directory, name, child); !set.ok())
      return failed(set.error());
  }
  return {};
}

Result<bool> DirectoryWriter::create(int parent, const char* name, LayerTree::InodeId id) {
  using enum os::WritePacer::Change;
  const LayerTree::Inode& inode = tree_.inode(id);
  ES_CHECK(space_.will_write(kEntryDiskBytes));
  ES_CHECK(pacer_.changed(root_.get(), S_ISDIR(inode.mode) ? kDirectory : kFile));
  if (const auto first = first_paths_.find(id); first != first_paths_.end()) {
    if (linkat(root_.get(), std::string(first->second).c_str(), parent, name, 0) == 0) return false;
    return os::os_error("cannot create a hard link");
  }
  if (S_ISDIR(inode.mode)) {
    if (mkdirat(parent, name, 0700) == 0) return true;
  } else if (S_ISLNK(inode.mode)) {
    if (symlinkat(std::string(tree_.link_target(id)).c_str(), parent, name) == 0) return true;
  } else if (S_ISREG(inode.mode)) {
    const os::FileHandle file(openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file) return os::os_error("cannot create a file");
    ES_CHECK(write_content(file.get(), inode));
    return true;
  } else {
    const dev_t device = makedev(inode.device_major, inode.device_minor);
    if (mknodat(parent, name, inode.mode & S_IFMT, device) == 0) return true;
    // A user namespace cannot have device nodes. Docker leaves them out there, too.
    if (errno == EPERM && device != 0) return false;
  }
  return os::os_error("cannot create it");
}

Status DirectoryWriter::write_content(int file, const LayerTree::Inode& inode) {
  bool ends_with_hole = false;
  for (uint32_t number = 0; number < count_extents(inode.size); ++number) {
    const Extent extent = extents_.get(inode.first_extent + number);
    const size_t size = extent_bytes(inode.size, number);
    ends_with_hole = extent.position != 0 && extent.stored_bytes == 0;
    if (ends_with_hole) {
      if (lseek(file, static_cast<off_t>(size), SEEK_CUR) < 0) return os::os_error("cannot write");
      continue;
    }
    ES_TRY(const std::string_view bytes, packs_.read(extent, size));
    ES_CHECK(space_.will_write(size));
    ES_CHECK(pacer_.write(file, bytes));
  }
  if (!ends_with_hole || ftruncate(file, static_cast<off_t>(inode.size)) == 0) return {};
  return os::os_error("cannot create the hole at the end of a file");
}

Status DirectoryWriter::set_metadata(const os::FileHandle& parent, const std::string& name,
                                     LayerTree::InodeId id) {
  const LayerTree::Inode& inode = tree_.inode(id);
  // First, because it clears set-ID bits and capabilities.
  if ((inode.uid != geteuid() || inode.gid != getegid()) &&
      fchownat(parent.get(), name.c_str(), inode.uid, inode.gid, AT_SYMLINK_NOFOLLOW) != 0)
    return os::os_error("cannot set the owner");
  for (const auto& [key, value] : tree_.xattrs(id)) {
    const std::string path = parent.proc_path() + "/" + name;
    const std::string attribute(key.second);
    ScratchMemory::note_access();
    if (lsetxattr(path.c_str(), attribute.c_str(), value.data(), value.size(), 0) == 0) continue;
    // The file system may have no attributes. A file is useful without its own, but not without
    // those of overlayfs.
    if ((errno != ENOTSUP && errno != EPERM) || key.second.starts_with("trusted.overlay."))
      return os::os_error("cannot set the attribute " + attribute);
  }
  if (!S_ISLNK(inode.mode) && fchmodat(parent.get(), name.c_str(), inode.mode & 07777, 0) != 0)
    return os::os_error("cannot set the permissions");
  const timespec times[2] = {{0, UTIME_OMIT}, inode.modified};
  if (utimensat(parent.get(), name.c_str(), times, AT_SYMLINK_NOFOLLOW) == 0) return {};
  return os::os_error("cannot set the time");
}

}  // namespace

Status write_layer_directory(const LayerTree& tree, Recipe& recipe, const std::string& packs_dir,
                             const std::string& directory, const LayerLimits& limits) {
  if (mkdir(directory.c_str(), 0700) != 0) return os::os_error("cannot create " + directory);
  ES_TRY(const os::FileHandle root, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  // The tree has another order than the archive, so each file might need another record.
  ExtentTable extents(directory.substr(0, directory.rfind('/')));
  ES_CHECK(recipe.for_each_extent([&](uint32_t number, const Extent& extent) {
    extents.put(number, extent);
    return extents.status();
  }));
  DirectoryWriter writer(tree, extents, packs_dir, root, limits);
  ES_CHECK(writer.fill(root, LayerTree::kRoot, ""));
  return writer.set_metadata(root, ".", LayerTree::kRoot);
}

}  // namespace es::layers
