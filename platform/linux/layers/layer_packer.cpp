#include "platform/linux/layers/layer_unpacker.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/object_store.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_reader.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

namespace {

constexpr std::string_view kWhiteout = ".wh.";
constexpr std::string_view kOpaque = ".wh..wh..opq";
// Free space is checked once per this many bytes, which each check requires in addition to
// LayerLimits::min_free_bytes.
constexpr uint64_t kFreeCheckIntervalBytes = 256 << 10;
constexpr uint64_t kEntryBytes = 4 << 10;  // even an empty directory takes a block
constexpr uint64_t kFreeCheckIntervalInodes =
    2 * kFreeCheckIntervalBytes / kEntryBytes;      // a file takes two
constexpr size_t kMaxXattrBytes = 64 * 1024;        // XATTR_SIZE_MAX
constexpr size_t kMaxDirectoryTimeBytes = 4 << 20;  // memory for some 40,000 directories

std::string path_of(const RootedDir::Location& location) {
  return location.parent.proc_path() + "/" + location.name;
}

// Those of overlayfs would redirect files, and labels of security modules are the node's business.
bool is_kept_xattr(const std::string& key) {
  return key == "security.capability" || key.starts_with("user.") ||
         key.starts_with("system.posix_acl_") ||
         (key.starts_with("trusted.") && !key.starts_with("trusted.overlay."));
}

// An entry there could change the files of other images.
Status check_not_reserved(std::string_view path) {
  if (path.starts_with(kWhiteout)) path.remove_prefix(kWhiteout.size());
  if (path.substr(0, path.find('/')) != kObjectsDirectory) return {};
  return invalid("the name /" + std::string(kObjectsDirectory) + " is reserved for edgeswarm");
}

bool is_whiteout_node(const struct stat& info) {
  return S_ISCHR(info.st_mode) && info.st_rdev == makedev(0, 0);
}

// True for all devices but null, zero, full, random, urandom and tty. A container's cgroup denies
// them. But a user of the node can reach the files of a container with the same user ID, through
// /proc/PID/root, and is not in that cgroup.
bool is_privileged_device(const struct stat& info) {
  const dev_t harmless[] = {makedev(1, 3), makedev(1, 5), makedev(1, 7),
                            makedev(1, 8), makedev(1, 9), makedev(5, 0)};
  return S_ISBLK(info.st_mode) ||
         (S_ISCHR(info.st_mode) && std::ranges::count(harmless, info.st_rdev) == 0);
}

// Docker makes times before 1970 zero, too.
bool set_modified(int parent, const char* name, timespec modified) {
  const timespec times[2] = {{0, UTIME_OMIT}, modified.tv_sec < 0 ? timespec{} : modified};
  return utimensat(parent, name, times, AT_SYMLINK_NOFOLLOW) == 0;
}

class Unpacker {
 public:
  Unpacker(RootedDir root, const LayerLimits& limits, TarSplitWriter* tar_split)
      : root_(std::move(root)), limits_(limits), tar_split_(tar_split) {}

  Status open_objects();
  Status entry(const TarEntry& entry, TarReader& tar);
  LayerStats stats() const { return stats_; }
  // Call this before writing that many bytes.
  Status ensure_free_space(uint64_t bytes);
  // Call this at the end, because each new entry changes the time of its directory.
  void restore_directory_times();

 private:
  Status whiteout(const std::string& path, const std::string& name);
  Status create_whiteout(const RootedDir::Location& location);
  Status make(const TarEntry& entry, const RootedDir::Location& location, TarReader& tar);
  Status make_directory(const RootedDir::Location& location);
  Status make_file(const RootedDir::Location& location, uint64_t size, TarReader& tar);
  Status make_stub(const RootedDir::Location& location, uint64_t size, TarReader& tar);
  Status make_hard_link(const TarEntry& entry, const RootedDir::Location& location);
  Status set_metadata(const TarEntry& entry, const RootedDir::Location& location);
  Status account_bytes(uint64_t bytes);

  RootedDir root_;
  const LayerLimits& limits_;
  TarSplitWriter* tar_split_;  // may be null
  os::WritePacer pacer_;
  std::optional<ObjectWriter> objects_;
  LayerStats stats_;
  std::vector<std::pair<std::string, timespec>> directory_times_;
  size_t directory_time_bytes_ = 0;                     // of directory_times_
  uint64_t unchecked_bytes_ = kFreeCheckIntervalBytes;  // written since the last check
};

Status set_opaque(const std::string& directory) {
  if (setxattr(directory.c_str(), "trusted.overlay.opaque", "y", 1, 0) == 0) return {};
  return os::os_error("cannot mark a directory as opaque (trusted attributes need root)");
}

Error with_entry_path(const TarEntry& entry, const Error& error) {
  constexpr size_t kMaxShownBytes = 200;
  std::string shown = entry.path.substr(0, kMaxShownBytes);
  if (shown.size() < entry.path.size()) shown += "…";
  return prefixed("\"" + shown + "\": ", error);
}

Status Unpacker::open_objects() {
  if (limits_.objects.empty()) return {};
  ES_TRY(objects_, ObjectWriter::open(limits_.objects, root_, pacer_));
  return {};
}

Status Unpacker::entry(const TarEntry& entry, TarReader& tar) {
  if (++stats_.entries > limits_.max_entries)
    return over_limit("the layer has more than " + std::to_string(limits_.max_entries) +
                      " entries");
  ES_CHECK(ensure_free_space(kEntryBytes));
  ES_TRY(const std::string cleaned, RootedDir::clean(entry.path));
  const std::string path = root_.with_real_parents(cleaned);
  ES_CHECK(check_not_reserved(path));
  using enum os::WritePacer::Change;
  ES_CHECK(pacer_.changed(root_.descriptor(),
                          entry.kind == TarEntry::Kind::kDirectory ? kDirectory : kFile));
  const std::string name = path.substr(path.rfind('/') + 1);
  const bool overlay_whiteout = entry.kind == TarEntry::Kind::kCharacterDevice &&
                                entry.device_major == 0 && entry.device_minor == 0;
  if (entry.kind == TarEntry::Kind::kOther) return invalid("unknown type of entry");

  if (path.empty()) {  // the root directory itself
    if (entry.kind != TarEntry::Kind::kDirectory) return invalid("the root is not a directory");
    const RootedDir::Location root{os::FileHandle(dup(root_.descriptor())), "."};
    return set_metadata(entry, root);
  }
  if (name.starts_with(kWhiteout)) return whiteout(path, name);
  ES_TRY(const RootedDir::Location location, root_.create_parents(path));
  if (overlay_whiteout) return create_whiteout(location);
  if (tar_split_ != nullptr && entry.kind == TarEntry::Kind::kFile && entry.offset != 0)
    tar_split_->add_file(path, entry.offset, entry.size);
  if (entry.kind == TarEntry::Kind::kDirectory) {
    if (directory_time_bytes_ > kMaxDirectoryTimeBytes) restore_directory_times();
    directory_times_.emplace_back(path, entry.modified);
    directory_time_bytes_ += sizeof directory_times_.back() + path.size();
  }
  return make(entry, location, tar);
}

// A later entry may have replaced a directory.
void Unpacker::restore_directory_times() {
  for (const auto& [path, modified] : std::exchange(directory_times_, {})) {
    if (const auto directory = root_.directory(path); directory.ok())
      set_modified(directory->get(), ".", modified);
  }
  directory_time_bytes_ = 0;
}

Status Unpacker::whiteout(const std::string& path, const std::string& name) {
  ES_TRY(RootedDir::Location location, root_.create_parents(path));
  if (name == kOpaque) return set_opaque(location.parent.proc_path());
  if (name.starts_with(".wh..wh.")) return {};  // internal files of aufs
  location.name = name.substr(kWhiteout.size());
  if (location.name.empty() || location.name == "." || location.name == "..")
    return invalid("a whiteout without a name");
  return create_whiteout(location);
}

// Hides what the lower layers have under this name. An entry of this layer stays. If it is a
// directory, it hides the contents of the lower directories.
Status Unpacker::create_whiteout(const RootedDir::Location& location) {
  struct stat info{};
  if (fstatat(location.parent.get(), location.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0) {
    return S_ISDIR(info.st_mode) ? set_opaque(path_of(location)) : Status();
  }
  if (mknodat(location.parent.get(), location.name.c_str(), S_IFCHR, makedev(0, 0)) == 0) return {};
  return os::os_error("cannot create a whiteout (device nodes need root)");
}

Status Unpacker::make(const TarEntry& entry, const RootedDir::Location& location, TarReader& tar) {
  if (entry.kind == TarEntry::Kind::kDirectory) {
    ES_CHECK(make_directory(location));
    return set_metadata(entry, location);
  }
  const int parent = location.parent.get();
  const char* name = location.name.c_str();
  ES_CHECK(os::remove_tree(parent, name));  // a later entry replaces it
  switch (entry.kind) {
    case TarEntry::Kind::kFile:
      ES_CHECK(objects_ && entry.size > 0 && entry.offset != 0  // a sparse file keeps its holes
                   ? make_stub(location, entry.size, tar)
                   : make_file(location, entry.size, tar));
      break;
    case TarEntry::Kind::kSymlink:
      if (entry.target.empty() || entry.target.size() > RootedDir::kMaxPathBytes)
        return invalid("a link without a target");
      if (symlinkat(entry.target.c_str(), parent, name) != 0)
        return os::os_error("cannot create a symbolic link");
      break;
    case TarEntry::Kind::kHardLink:
      ES_CHECK(make_hard_link(entry, location));
      break;
    case TarEntry::Kind::kCharacterDevice:
    case TarEntry::Kind::kBlockDevice: {
      const mode_t type = entry.kind == TarEntry::Kind::kBlockDevice ? S_IFBLK : S_IFCHR;
      if (mknodat(parent, name, type, makedev(entry.device_major, entry.device_minor)) == 0) break;
      // A user namespace cannot have device nodes. Docker leaves them out there, too.
      return errno == EPERM ? Status() : os::os_error("cannot create a device node");
    }
    default:
      if (mkfifoat(parent, name, 0600) != 0) return os::os_error("cannot create a fifo");
  }
  return set_metadata(entry, location);
}

Status Unpacker::make_directory(const RootedDir::Location& location) {
  struct stat info{};
  bool hidden_below = false;
  if (fstatat(location.parent.get(), location.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0) {
    if (S_ISDIR(info.st_mode)) return {};
    hidden_below = is_whiteout_node(info);
    ES_CHECK(os::remove_tree(location.parent.get(), location.name));
  }
  if (mkdirat(location.parent.get(), location.name.c_str(), 0700) != 0)
    return os::os_error("cannot create a directory");
  return hidden_below ? set_opaque(path_of(location)) : Status();
}

Status Unpacker::make_file(const RootedDir::Location& location, uint64_t size, TarReader& tar) {
  const os::FileHandle file(openat(location.parent.get(), location.name.c_str(),
                                   O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return os::os_error("cannot create a file");
  uint64_t end = 0;
  for (;;) {
    ES_TRY(const TarReader::Chunk chunk, tar.content());
    if (chunk.bytes.empty()) break;
    if (chunk.offset < end || chunk.offset > limits_.max_bytes)
      return invalid("chunks of a file overlap or lie too far apart");
    end = chunk.offset + chunk.bytes.size();
    ES_CHECK(account_bytes(chunk.bytes.size()));
    ES_CHECK(ensure_free_space(chunk.bytes.size()));
    if (lseek(file.get(), static_cast<off_t>(chunk.offset), SEEK_SET) < 0 ||
        !os::write_all(file.get(), chunk.bytes))
      return os::os_error("cannot write");
    ES_CHECK(pacer_.wrote(file.get(), chunk.bytes.size()));
  }
  if (end >= size) return {};
  if (size > limits_.max_bytes)
    return over_limit("a sparse file is larger than a whole layer may be");
  if (ftruncate(file.get(), static_cast<off_t>(size)) == 0) return {};
  return os::os_error("cannot create the hole at the end of a file");
}

Status Unpacker::make_stub(const RootedDir::Location& location, uint64_t size, TarReader& tar) {
  const auto next = [&]() -> Result<std::string_view> {
    ES_TRY(const TarReader::Chunk chunk, tar.content());
    ES_CHECK(account_bytes(chunk.bytes.size()));
    return chunk.bytes;
  };
  return objects_->write_file(
      location, {size, next, [&](uint64_t bytes) { return ensure_free_space(bytes); }});
}

Status Unpacker::make_hard_link(const TarEntry& entry, const RootedDir::Location& location) {
  ES_TRY(const std::string target_path, RootedDir::clean(entry.target));
  if (target_path.empty()) return invalid("a hard link to the root");
  const std::string real_path = root_.with_real_parents(target_path);
  ES_CHECK(check_not_reserved(real_path));
  ES_TRY(const RootedDir::Location target, root_.locate(real_path));
  struct stat info{};
  if (fstatat(target.parent.get(), target.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0 ||
      is_whiteout_node(info)) {
    return invalid("a hard link to a file that is not in the same layer");
  }
  if (S_ISDIR(info.st_mode)) return invalid("a hard link to a directory");
  if (linkat(target.parent.get(), target.name.c_str(), location.parent.get(), location.name.c_str(),
             0) == 0)
    return {};
  return os::os_error("cannot create a hard link");
}

Status Unpacker::set_metadata(const TarEntry& entry, const RootedDir::Location& location) {
  const int parent = location.parent.get();
  const char* name = location.name.c_str();
  struct stat info{};  // the entry of a hard link does not have the type
  if (fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0)
    return os::os_error("cannot read the type");
  const bool is_privileged = is_privileged_device(info);
  const uint32_t uid = is_privileged ? 0 : entry.uid;
  // First, and only if needed, because it clears set-ID bits and capabilities.
  if ((info.st_uid != uid || info.st_gid != entry.gid) &&
      fchownat(parent, name, uid, entry.gid, AT_SYMLINK_NOFOLLOW) != 0)
    return os::os_error("cannot set the owner");
  for (const auto& [key, value] : entry.xattrs) {
    if (!is_kept_xattr(key) || is_privileged) continue;
    if (value.size() > kMaxXattrBytes) return invalid("an extended attribute is too long");
    // The file system may have no attributes, or no user.* on links. The file is useful without
    // them.
    if (lsetxattr(path_of(location).c_str(), key.c_str(), value.data(), value.size(), 0) != 0 &&
        errno != ENOTSUP && errno != EPERM) {
      return os::os_error("cannot set the attribute " + key);
    }
  }
  // The bits of the group are also the mask of an ACL, which a device may have inherited.
  const uint32_t mode = entry.mode & (is_privileged ? 0700u : 07777u);
  if (!S_ISLNK(info.st_mode) && fchmodat(parent, name, mode, 0) != 0)
    return os::os_error("cannot set the permissions");
  if (!set_modified(parent, name, entry.modified)) return os::os_error("cannot set the time");
  return {};
}

Status Unpacker::account_bytes(uint64_t bytes) {
  stats_.content_bytes += bytes;
  if (stats_.content_bytes > limits_.max_bytes)
    return over_limit("the layer unpacks to more than " + std::to_string(limits_.max_bytes >> 20) +
                      " MiB");
  return {};
}

Status Unpacker::ensure_free_space(uint64_t bytes) {
  unchecked_bytes_ += bytes;
  if (unchecked_bytes_ < kFreeCheckIntervalBytes) return {};
  unchecked_bytes_ = 0;
  for (;;) {
    Status room =
        os::check_room(os::disk_space(root_.descriptor()),
                       limits_.min_free_bytes + kFreeCheckIntervalBytes, kFreeCheckIntervalInodes);
    if (room.ok() || !limits_.reclaim_space || !limits_.reclaim_space()) return room;
  }
}

}  // namespace

Result<LayerStats> unpack_layer(ByteSource& source, const std::string& directory,
                                const LayerLimits& limits, TarSplitWriter* tar_split) {
  ES_TRY(RootedDir root, RootedDir::open(directory));
  Unpacker unpacker(std::move(root), limits, tar_split);
  ES_CHECK(unpacker.open_objects());
  if (tar_split != nullptr)
    tar_split->before_write = [&](uint64_t bytes) { return unpacker.ensure_free_space(bytes); };
  TarReader tar(source);
  for (TarEntry entry;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) break;
    if (Status status = unpacker.entry(entry, tar); !status.ok())
      return with_entry_path(entry, status.error());
  }
  unpacker.restore_directory_times();
  ES_CHECK(skip_all(source));  // the digest includes the padding after the archive
  return unpacker.stats();
}

Result<UnpackedLayer> unpack_blob(ByteSource& blob, const std::string& directory,
                                  const LayerLimits& limits) {
  UnpackedLayer layer;
  layer.directory = directory;
  ES_TRY(os::FileHandle file, os::create_file(layer.tar_split_path(), "", 0600));
  HashedSource packed(blob);
  Decompressor decompressor(packed, Decompressor::Crc::kIgnored);
  ES_TRY(const bool is_compressed, decompressor.is_compressed());
  HashedSource unpacked(decompressor);
  ByteSource& tar = is_compressed ? static_cast<ByteSource&>(unpacked) : decompressor;
  TarSplitWriter tar_split(tar, std::move(file));
  ES_TRY(layer.stats, unpack_layer(tar_split, directory, limits, &tar_split));
  layer.blob_digest = packed.digest();
  layer.diff_id = is_compressed ? unpacked.digest() : layer.blob_digest;
  return layer;
}

}  // namespace es::layers
