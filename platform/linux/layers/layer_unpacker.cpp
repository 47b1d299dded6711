#include "platform/linux/layers/layer_unpacker.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_reader.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

namespace {

constexpr std::string_view kWhiteout = ".wh.";
constexpr std::string_view kOpaque = ".wh..wh..opq";
constexpr uint64_t kFreeCheckBytes = 16 << 20;
constexpr uint64_t kEntryBytes = 4 << 10;     // even an empty directory takes a block
constexpr size_t kMaxXattrBytes = 64 * 1024;  // XATTR_SIZE_MAX

std::string path_of(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

std::string path_of(const RootedDir::Place& place) {
  return path_of(place.parent.get()) + "/" + place.name;
}

class Unpacker {
 public:
  Unpacker(RootedDir root, const LayerLimits& limits, RecipeWriter* recipe)
      : root_(std::move(root)), limits_(limits), recipe_(recipe) {}

  Status entry(const TarEntry& entry, TarReader& tar);
  LayerFacts facts() const { return facts_; }
  // Call this before writing that many bytes.
  Status find_room(uint64_t bytes);

 private:
  Status whiteout(const std::string& path, const std::string& name);
  Status hide(const RootedDir::Place& place);
  Status make(const TarEntry& entry, const RootedDir::Place& place, TarReader& tar);
  Status make_directory(const RootedDir::Place& place);
  Status make_file(const RootedDir::Place& place, TarReader& tar);
  Status make_hard_link(const TarEntry& entry, const RootedDir::Place& place);
  Status set_metadata(const TarEntry& entry, const RootedDir::Place& place);
  Status spend(uint64_t bytes);

  RootedDir root_;
  const LayerLimits& limits_;
  RecipeWriter* recipe_;  // may be null
  LayerFacts facts_;
  uint64_t unchecked_bytes_ = kFreeCheckBytes;  // written since the last check of free space
};

Status set_opaque(const std::string& directory) {
  if (setxattr(directory.c_str(), "trusted.overlay.opaque", "y", 1, 0) == 0) return {};
  return os::os_error("cannot mark a directory as opaque (trusted attributes need root)");
}

Error at(const TarEntry& entry, Error error) {
  constexpr size_t kShown = 200;
  std::string shown = entry.path.substr(0, kShown);
  if (shown.size() < entry.path.size()) shown += "…";
  error.message = "\"" + shown + "\": " + error.message;
  return error;
}

Status Unpacker::entry(const TarEntry& entry, TarReader& tar) {
  if (++facts_.entries > limits_.max_entries) {
    return Error{Errc::kLimit,
                 "the layer has more than " + std::to_string(limits_.max_entries) + " entries"};
  }
  ES_CHECK(find_room(kEntryBytes));
  ES_TRY(const std::string path, RootedDir::clean(entry.path));
  const std::string name = path.substr(path.rfind('/') + 1);
  const bool device =
      entry.kind == TarEntry::Kind::kCharacterDevice || entry.kind == TarEntry::Kind::kBlockDevice;
  const bool overlay_whiteout = entry.kind == TarEntry::Kind::kCharacterDevice &&
                                entry.device_major == 0 && entry.device_minor == 0;
  if (device && !overlay_whiteout)
    return path.starts_with("dev/") ? Status() : invalid("device nodes are refused");
  if (entry.kind == TarEntry::Kind::kOther) return invalid("unknown type of entry");

  if (path.empty()) {  // the root directory itself
    if (entry.kind != TarEntry::Kind::kDirectory) return invalid("the root is not a directory");
    const RootedDir::Place root{os::FileHandle(dup(root_.descriptor())), "."};
    return set_metadata(entry, root);
  }
  if (name.starts_with(kWhiteout)) return whiteout(path, name);
  ES_TRY(const RootedDir::Place place, root_.place(path));
  if (overlay_whiteout) return hide(place);
  if (recipe_ != nullptr && entry.kind == TarEntry::Kind::kFile && entry.offset != 0)
    recipe_->note_file(path, entry.offset, entry.size);
  return make(entry, place, tar);
}

Status Unpacker::whiteout(const std::string& path, const std::string& name) {
  ES_TRY(RootedDir::Place place, root_.place(path));
  if (name == kOpaque) return set_opaque(path_of(place.parent.get()));
  if (name.starts_with(".wh..wh.")) return {};  // internal files of aufs
  place.name = name.substr(kWhiteout.size());
  if (place.name.empty() || place.name == "." || place.name == "..")
    return invalid("a whiteout without a name");
  return hide(place);
}

// Hides what the lower layers have under this name. An entry of this layer stays. If it is a
// directory, it hides the contents of the lower directories.
Status Unpacker::hide(const RootedDir::Place& place) {
  struct stat there{};
  if (fstatat(place.parent.get(), place.name.c_str(), &there, AT_SYMLINK_NOFOLLOW) == 0) {
    return S_ISDIR(there.st_mode) ? set_opaque(path_of(place)) : Status();
  }
  if (mknodat(place.parent.get(), place.name.c_str(), S_IFCHR, makedev(0, 0)) == 0) return {};
  return os::os_error("cannot create a whiteout (device nodes need root)");
}

Status Unpacker::make(const TarEntry& entry, const RootedDir::Place& place, TarReader& tar) {
  if (entry.kind == TarEntry::Kind::kDirectory) {
    ES_CHECK(make_directory(place));
    return set_metadata(entry, place);
  }
  ES_CHECK(os::remove_tree(place.parent.get(), place.name));  // a later entry replaces it
  switch (entry.kind) {
    case TarEntry::Kind::kFile:
      ES_CHECK(make_file(place, tar));
      break;
    case TarEntry::Kind::kSymlink:
      if (entry.target.empty() || entry.target.size() > RootedDir::kMaxPathBytes)
        return invalid("a link without a target");
      if (symlinkat(entry.target.c_str(), place.parent.get(), place.name.c_str()) != 0) {
        return os::os_error("cannot create a symbolic link");
      }
      break;
    case TarEntry::Kind::kHardLink:
      return make_hard_link(entry, place);  // its metadata is the target's
    default:
      if (mkfifoat(place.parent.get(), place.name.c_str(), 0600) != 0)
        return os::os_error("cannot create a fifo");
  }
  return set_metadata(entry, place);
}

Status Unpacker::make_directory(const RootedDir::Place& place) {
  struct stat there{};
  bool hidden_below = false;
  if (fstatat(place.parent.get(), place.name.c_str(), &there, AT_SYMLINK_NOFOLLOW) == 0) {
    if (S_ISDIR(there.st_mode)) return {};
    hidden_below = S_ISCHR(there.st_mode);  // a device is always a whiteout here
    ES_CHECK(os::remove_tree(place.parent.get(), place.name));
  }
  if (mkdirat(place.parent.get(), place.name.c_str(), 0700) != 0)
    return os::os_error("cannot create a directory");
  return hidden_below ? set_opaque(path_of(place)) : Status();
}

Status Unpacker::make_file(const RootedDir::Place& place, TarReader& tar) {
  const os::FileHandle file(openat(place.parent.get(), place.name.c_str(),
                                   O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return os::os_error("cannot create a file");
  uint64_t end = 0;
  for (;;) {
    ES_TRY(const TarReader::Piece piece, tar.content());
    if (piece.bytes.empty()) return {};
    if (piece.offset < end || piece.offset > limits_.max_bytes)
      return invalid("pieces of a file overlap or lie too far apart");
    end = piece.offset + piece.bytes.size();
    ES_CHECK(spend(piece.bytes.size()));
    for (std::string_view rest = piece.bytes; !rest.empty();) {
      const auto where = static_cast<off_t>(end - rest.size());
      const ssize_t written = pwrite(file.get(), rest.data(), rest.size(), where);
      if (written < 0) return os::os_error("cannot write");
      rest.remove_prefix(static_cast<size_t>(written));
    }
  }
}

Status Unpacker::make_hard_link(const TarEntry& entry, const RootedDir::Place& place) {
  ES_TRY(const std::string target_path, RootedDir::clean(entry.target));
  if (target_path.empty()) return invalid("a hard link to the root");
  ES_TRY(const RootedDir::Place target, root_.existing(target_path));
  struct stat there{};
  if (fstatat(target.parent.get(), target.name.c_str(), &there, AT_SYMLINK_NOFOLLOW) != 0 ||
      S_ISCHR(there.st_mode)) {
    return invalid("a hard link to a file that is not in the same layer");
  }
  if (S_ISDIR(there.st_mode)) return invalid("a hard link to a directory");
  if (linkat(target.parent.get(), target.name.c_str(), place.parent.get(), place.name.c_str(), 0) ==
      0)
    return {};
  return os::os_error("cannot create a hard link");
}

Status Unpacker::set_metadata(const TarEntry& entry, const RootedDir::Place& place) {
  const int parent = place.parent.get();
  const char* name = place.name.c_str();
  if (fchownat(parent, name, entry.uid, entry.gid, AT_SYMLINK_NOFOLLOW) != 0)
    return os::os_error("cannot set the owner");
  // After the owner, because changing the owner clears set-ID bits and capabilities.
  if (entry.kind != TarEntry::Kind::kSymlink &&
      fchmodat(parent, name, entry.mode & 07777, 0) != 0) {
    return os::os_error("cannot set the permissions");
  }
  for (const auto& [key, value] : entry.xattrs) {
    if (key != "security.capability" && !key.starts_with("user.")) continue;
    if (value.size() > kMaxXattrBytes) return invalid("an extended attribute is too long");
    // The file system may have no attributes, or no user.* on links. The file is useful without
    // them.
    if (lsetxattr(path_of(place).c_str(), key.c_str(), value.data(), value.size(), 0) != 0 &&
        errno != ENOTSUP && errno != EPERM) {
      return os::os_error("cannot set the attribute " + key);
    }
  }
  const timespec times[2] = {{0, UTIME_OMIT}, entry.modified};
  if (utimensat(parent, name, times, AT_SYMLINK_NOFOLLOW) != 0)
    return os::os_error("cannot set the time");
  return {};
}

Status Unpacker::spend(uint64_t bytes) {
  facts_.content_bytes += bytes;
  if (facts_.content_bytes > limits_.max_bytes) {
    return Error{Errc::kLimit, "the layer unpacks to more than " +
                                   std::to_string(limits_.max_bytes >> 20) + " MiB"};
  }
  return find_room(bytes);
}

Status Unpacker::find_room(uint64_t bytes) {
  unchecked_bytes_ += bytes;
  if (unchecked_bytes_ < kFreeCheckBytes) return {};
  unchecked_bytes_ = 0;
  do {
    struct statvfs disk{};
    if (fstatvfs(root_.descriptor(), &disk) != 0)
      return os::os_error("cannot measure the free space");
    if (uint64_t{disk.f_bavail} * disk.f_frsize >= limits_.min_free_bytes + kFreeCheckBytes)
      return {};
  } while (limits_.make_room && limits_.make_room());
  return Error{Errc::kLimit,
               "the disk is almost full: " + std::to_string(limits_.min_free_bytes >> 20) +
                   " MiB must stay free"};
}

}  // namespace

Result<LayerFacts> unpack_layer(ByteSource& source, const std::string& directory,
                                const LayerLimits& limits, RecipeWriter* recipe) {
  ES_TRY(RootedDir root, RootedDir::open(directory));
  Unpacker unpacker(std::move(root), limits, recipe);
  if (recipe != nullptr)
    recipe->before_write = [&](uint64_t bytes) { return unpacker.find_room(bytes); };
  TarReader tar(source);
  TarEntry entry;
  for (;;) {
    ES_TRY(const bool there, tar.next(entry));
    if (!there) break;
    if (Status status = unpacker.entry(entry, tar); !status.ok())
      return at(entry, std::move(status).error());
  }
  ES_CHECK(skip_all(source));  // the digest includes the padding after the archive
  return unpacker.facts();
}

Result<UnpackedLayer> unpack_blob(ByteSource& blob, const std::string& directory,
                                  const LayerLimits& limits) {
  UnpackedLayer layer;
  layer.directory = directory;
  ES_TRY(os::FileHandle file, os::create_file(layer.recipe(), "", 0600));
  HashedSource packed(blob);
  Decompressor decompressor(packed);
  HashedSource tar(decompressor);
  RecipeWriter recipe(tar, std::move(file));
  ES_TRY(layer.facts, unpack_layer(recipe, directory, limits, &recipe));
  layer.blob_digest = packed.digest();
  layer.diff_id = tar.digest();
  return layer;
}

}  // namespace es::layers
