#include "platform/linux/layers/layer_tree.h"

#include <sys/stat.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/layers/pack.h"
#include "platform/linux/layers/rooted_dir.h"

namespace es::layers {

namespace {

constexpr std::string_view kWhiteoutPrefix = ".wh.";
constexpr std::string_view kOpaqueName = ".wh..wh..opq";
constexpr size_t kMaxXattrNameBytes = 255;         // XATTR_NAME_MAX
constexpr size_t kMaxXattrValueBytes = 64 * 1024;  // XATTR_SIZE_MAX
// This bounds the tables of the pack, too. It is enough for LayerLimits::max_entries with ordinary names.
constexpr size_t kMaxTreeBytes = 96 << 20;
constexpr size_t kTreeElementBytes = 144;  // of a name with its inode, or of an attribute

// Those of overlayfs would redirect files, and labels of security modules are the node's business.
// Linux has user.* only for regular files and directories.
bool is_kept_xattr(const std::string& key, uint32_t mode) {
  if (key.ends_with('.')) return false;
  if (key.starts_with("user.")) return S_ISREG(mode) || S_ISDIR(mode);
  return key == "security.capability" || key.starts_with("system.posix_acl_") ||
         (key.starts_with("trusted.") && !key.starts_with("trusted.overlay."));
}

bool is_whiteout(const LayerTree::Inode& inode) {
  return S_ISCHR(inode.mode) && inode.device_major == 0 && inode.device_minor == 0;
}

// True for all devices but null, zero, full, random, urandom and tty. A container's cgroup denies
// them. But a user of the node can reach the files of a container with the same user ID, through
// /proc/PID/root, and is not in that cgroup.
bool is_privileged_device(const LayerTree::Inode& inode) {
  constexpr std::pair<uint32_t, uint32_t> kHarmless[] = {{1, 3}, {1, 5}, {1, 7},
                                                         {1, 8}, {1, 9}, {5, 0}};
  const std::pair device{inode.device_major, inode.device_minor};
  return S_ISBLK(inode.mode) || (S_ISCHR(inode.mode) && std::ranges::count(kHarmless, device) == 0);
}

uint32_t file_type_of(TarEntry::Kind kind) {
  using enum TarEntry::Kind;
  if (kind == kFile) return S_IFREG;
  if (kind == kSymlink) return S_IFLNK;
  if (kind == kFifo) return S_IFIFO;
  return kind == kBlockDevice ? S_IFBLK : S_IFCHR;
}

Error with_entry_path(const TarEntry& entry, const Error& error) {
  constexpr size_t kMaxShownBytes = 200;
  std::string shown = entry.path.substr(0, kMaxShownBytes);
  if (shown.size() < entry.path.size()) shown += "…";
  return prefixed("\"" + shown + "\": ", error);
}

}  // namespace

LayerTree::LayerTree(std::string scratch_dir) : memory_(std::move(scratch_dir)) {
  inodes_.push_back({.mode = S_IFDIR | 0755});
}

Status LayerTree::read(TarReader& tar, const LayerLimits& limits, const ReadContent& read_content) {
  const auto read_entry = [&](const TarEntry& entry) -> Status {
    if (++stats_.entries > limits.max_entries)
      return over_limit("the layer has more than " + std::to_string(limits.max_entries) +
                        " entries");
    if (entry.size > limits.max_bytes - stats_.content_bytes)
      return over_limit("the layer unpacks to more than " + std::to_string(limits.max_bytes >> 20) +
                        " MiB");
    stats_.content_bytes += entry.size;
    ScratchMemory::note_access();
    ES_TRY(const InodeId file, add(entry));
    return inodes_[file].size == 0 ? Status() : read_content(entry, inodes_[file].first_extent);
  };
  for (TarEntry entry;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) return {};
    if (const Status status = read_entry(entry); !status.ok())
      return with_entry_path(entry, status.error());
  }
}

Result<LayerTree::InodeId> LayerTree::add(const TarEntry& entry) {
  using enum TarEntry::Kind;
  // Docker makes times before 1970 zero, too.
  last_modified_ = entry.modified.tv_sec < 0 ? timespec{} : entry.modified;
  ES_TRY(const std::string path, RootedDir::clean(entry.path));
  if (entry.kind == kOther) return invalid("unknown type of entry");
  if (path.empty()) {
    if (entry.kind != kDirectory) return invalid("the root is not a directory");
    ES_CHECK(set_metadata(kRoot, entry));
    return kRoot;
  }
  ES_TRY(const Key name, locate(path, Missing::kCreated));
  if (name.second == kOpaqueName) {
    make_opaque(name.first);
  } else if (name.second.starts_with(".wh..wh.")) {
    return kRoot;  // internal files of aufs
  } else if (name.second.starts_with(kWhiteoutPrefix)) {
    ES_CHECK(add_whiteout({name.first, name.second.substr(kWhiteoutPrefix.size())}));
  } else if (entry.kind == kCharacterDevice && entry.device_major == 0 && entry.device_minor == 0) {
    ES_CHECK(add_whiteout(name));
  } else {
    ES_TRY(const InodeId id,
           entry.kind == kDirectory ? make_directory(name) : add_file(name, entry));
    ES_CHECK(set_metadata(id, entry));
    if (entry.kind == kFile) return id;
  }
  return kRoot;
}

// Hides what the lower layers have under this name. An entry of this layer stays. If it is a
// directory, it hides the contents of the lower directories.
Status LayerTree::add_whiteout(const Key& name) {
  if (name.second.empty() || name.second == "." || name.second == "..")
    return invalid("a whiteout without a name");
  const auto own = children_.find(name);
  if (own == children_.end())
    ES_CHECK(create(name, S_IFCHR));
  else if (S_ISDIR(inodes_[own->second].mode))
    make_opaque(own->second);
  return {};
}

void LayerTree::make_opaque(InodeId directory) {
  xattrs_[{directory, "trusted.overlay.opaque"}] = "y";
}

// Adds anything but a directory. It replaces an earlier entry of this name.
Result<LayerTree::InodeId> LayerTree::add_file(const Key& name, const TarEntry& entry) {
  children_.erase(name);
  if (entry.kind == TarEntry::Kind::kHardLink) {
    ES_TRY(const InodeId target, find_link_target(entry.target));
    ES_CHECK(link(name, target));
    return target;
  }
  ES_TRY(const InodeId id, create(name, file_type_of(entry.kind)));
  Inode& inode = inodes_[id];
  if (S_ISREG(inode.mode)) {
    inode.size = entry.size;
    inode.first_extent = extent_count_;
    extent_count_ += count_extents(entry.size);
  } else if (S_ISLNK(inode.mode)) {
    if (entry.target.empty() || entry.target.size() > RootedDir::kMaxPathBytes)
      return invalid("a link without a target");
    ES_CHECK(account_memory(entry.target.size()));
    link_targets_[id] = memory_.copy(entry.target);
  } else if (!S_ISFIFO(inode.mode)) {
    if (entry.device_major >> 12 != 0 || entry.device_minor >> 20 != 0)
      return invalid("a device has a number that Linux does not have");
    inode.device_major = entry.device_major;
    inode.device_minor = entry.device_minor;
  }
  return id;
}

Result<LayerTree::InodeId> LayerTree::find_link_target(const std::string& target) {
  ES_TRY(const std::string path, RootedDir::clean(target));
  if (path.empty()) return invalid("a hard link to the root");
  ES_TRY(const Key name, locate(path, Missing::kRefused));
  const auto found = children_.find(name);
  if (found == children_.end() || is_whiteout(inodes_[found->second]))
    return invalid("a hard link to a file that is not in the same layer");
  if (S_ISDIR(inodes_[found->second].mode)) return invalid("a hard link to a directory");
  return found->second;
}

// A directory that is listed again keeps its entries. One that replaces a whiteout still hides the
// lower layers.
Result<LayerTree::InodeId> LayerTree::make_directory(const Key& name) {
  const auto old = children_.find(name);
  if (old != children_.end() && S_ISDIR(inodes_[old->second].mode)) return old->second;
  const bool is_opaque = old != children_.end() && is_whiteout(inodes_[old->second]);
  ES_TRY(const InodeId id, create(name, S_IFDIR | 0755));
  // This is what mkdir() does, so Docker gives the directory the same group.
  if ((inodes_[name.first].mode & S_ISGID) != 0) inodes_[id].gid = inodes_[name.first].gid;
  if (is_opaque) make_opaque(id);
  return id;
}

Result<LayerTree::InodeId> LayerTree::create(const Key& name, uint32_t mode) {
  ES_CHECK(link(name, static_cast<InodeId>(inodes_.size())));
  inodes_.push_back({.mode = mode, .modified = last_modified_});
  return static_cast<InodeId>(inodes_.size() - 1);
}

Status LayerTree::link(const Key& name, InodeId id) {
  // An entry there could change the files of other layers.
  if (name.first == kRoot && name.second == kObjectsDirectory)
    return invalid("the name /" + std::string(name.second) + " is reserved for edgeswarm");
  ES_CHECK(account_memory(name.second.size()));
  children_[{name.first, memory_.copy(name.second)}] = id;
  return {};
}

// Returns the parent and the last name of a cleaned path that is not empty. The name points into it.
Result<LayerTree::Key> LayerTree::locate(std::string_view path, Missing missing) {
  Ancestors ancestors{kRoot};
  size_t links = 0;
  ES_CHECK(descend(ancestors, parent_path(std::string(path)), missing, links));
  return Key{ancestors.back(), path.substr(path.rfind('/') + 1)};
}

// Follows symbolic links as if the layer were "/". `links` counts them.
Status LayerTree::descend(Ancestors& ancestors, std::string_view path, Missing missing,
                          size_t& links) {
  if (path.starts_with('/')) ancestors.resize(1);
  for (const std::string_view part : split_nonempty(path, '/')) {
    if (part == ".." && ancestors.size() > 1) ancestors.pop_back();
    if (part == "." || part == "..") continue;
    if (ancestors.size() >= RootedDir::kMaxDepth)
      return invalid("a path has more than " + std::to_string(RootedDir::kMaxDepth) + " parts");
    ScratchMemory::note_access();
    const Key name{ancestors.back(), part};
    const auto found = children_.find(name);
    if (found == children_.end() || is_whiteout(inodes_[found->second])) {
      if (missing == Missing::kRefused) return invalid("a directory of the path does not exist");
      ES_TRY(ancestors.emplace_back(), make_directory(name));
    } else if (S_ISDIR(inodes_[found->second].mode)) {
      ancestors.push_back(found->second);
    } else if (!S_ISLNK(inodes_[found->second].mode)) {
      return invalid("the path leads through a file");
    } else if (++links > os::kMaxLinks ||
               !descend(ancestors, link_target(found->second), Missing::kRefused, links).ok()) {
      return invalid("the path leads through a symbolic link that has no directory in this layer");
    }
  }
  return {};
}

Status LayerTree::set_metadata(InodeId id, const TarEntry& entry) {
  Inode& inode = inodes_[id];
  const bool is_privileged = is_privileged_device(inode);
  // To chown(2), the highest ID means "no change".
  inode.uid = is_privileged || entry.uid == UINT32_MAX ? 0 : entry.uid;
  inode.gid = entry.gid == UINT32_MAX ? 0 : entry.gid;
  const uint32_t permissions = entry.mode & (is_privileged ? 0700u : 07777u);
  inode.mode = (inode.mode & S_IFMT) | (S_ISLNK(inode.mode) ? 0777 : permissions);
  inode.modified = last_modified_;
  for (const auto& [key, value] : entry.xattrs) {
    if (!is_kept_xattr(key, inode.mode) || is_privileged) continue;
    if (key.size() > kMaxXattrNameBytes || value.size() > kMaxXattrValueBytes)
      return invalid("an extended attribute is too long");
    ES_CHECK(account_memory(key.size() + value.size()));
    xattrs_[{id, memory_.copy(key)}] = memory_.copy(value);
  }
  return {};
}

// Call this for each element that is added. `bytes`: of its texts.
Status LayerTree::account_memory(size_t bytes) {
  memory_bytes_ += kTreeElementBytes + bytes;
  if (memory_bytes_ <= kMaxTreeBytes) return memory_.status();
  return over_limit("the names and attributes of the layer take more than " +
                    std::to_string(kMaxTreeBytes >> 20) + " MiB");
}

const ScratchVector<uint32_t>& LayerTree::count_names() const {
  auto& counts = make_in<ScratchVector<uint32_t>>(memory_);
  counts.resize(inodes_.size());
  for (std::vector<InodeId> pending{kRoot}; !pending.empty();) {
    const InodeId directory = pending.back();
    pending.pop_back();
    for (const auto& [name, child] : children(directory)) {
      ++counts[child];
      if (S_ISDIR(inode(child).mode)) pending.push_back(child);
    }
  }
  return counts;
}

}  // namespace es::layers
