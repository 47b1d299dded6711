#include "platform/linux/volumes/volatile_paths.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <optional>

#include "core/base/text.h"
#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/volumes/host_paths.h"

namespace es::volumes {

namespace {

constexpr size_t kMaxVolatileRecordBytes = 16 << 20;  // It must hold kMaxHostPaths long paths.

struct VolatilePath {
  std::string path = {};
  std::string resolved = {};  // The path without links.
  // See volatile_root_of(). It is empty if the path was on a disk whose mount point is volatile.
  std::string root = {};
  uint32_t uid = 0;
  uint32_t gid = 0;
  uint32_t mode = 0;  // As `st_mode`.

  static constexpr auto kFields = field_list(
      field(1, "Path", &VolatilePath::path), field(2, "Resolved", &VolatilePath::resolved),
      field(3, "Root", &VolatilePath::root), field(4, "UID", &VolatilePath::uid),
      field(5, "GID", &VolatilePath::gid), field(6, "Mode", &VolatilePath::mode));
  bool operator==(const VolatilePath&) const = default;
};

struct VolatileRecord {
  std::vector<VolatilePath> paths;

  static constexpr auto kFields = field_list(field(1, "Paths", &VolatileRecord::paths));
};

using MountEntries = std::vector<os::MountEntry>;

VolatileRecord load_volatile_record(const std::string& file) {
  return wire::decode<VolatileRecord>(os::read_file(file, kMaxVolatileRecordBytes).value_or(""))
      .value_or(VolatileRecord());
}

// The entry is empty for the root file system, which the table may list after mounts in it.
os::MountEntry mount_above(const MountEntries& mounts, const std::string& resolved) {
  os::MountEntry last;
  for (const os::MountEntry& one : mounts) {
    if (is_within(resolved, one.mount_point)) last = one;
  }
  return last;
}

// Returns /tmp or the mount point of a tmpfs, if the path is on its file system; otherwise "".
std::string volatile_root_of(const MountEntries& mounts, const std::string& resolved) {
  const os::MountEntry mount = mount_above(mounts, resolved);
  if (mount.type == "tmpfs" || mount.type == "ramfs") return mount.mount_point;
  return is_within(resolved, "/tmp") && is_within("/tmp", mount.mount_point) ? "/tmp" : "";
}

// Returns nothing if the path needs no record.
std::optional<VolatilePath> examine_volatile(const MountEntries& mounts, const std::string& path) {
  if (is_network_type(mount_above(mounts, path).type)) return std::nullopt;  // An access may hang.
  const std::string resolved = os::resolved_path(path);
  struct stat info{};
  if (stat(resolved.c_str(), &info) != 0) return std::nullopt;
  const std::string root = volatile_root_of(mounts, resolved);
  // A disk may have been mounted since the table was read.
  if (!root.empty() && (!S_ISDIR(info.st_mode) || os::device_of(root) == info.st_dev))
    return VolatilePath{path, resolved, root, info.st_uid, info.st_gid, info.st_mode};
  const std::string disk = mount_above(mounts, resolved).mount_point;
  if (volatile_root_of(mounts, disk.substr(0, disk.rfind('/'))).empty()) return std::nullopt;
  return VolatilePath{path};
}

// Returns false if another file system would get the path now, as when its tmpfs is not mounted.
bool has_same_root(const MountEntries& mounts, const VolatilePath& known) {
  return !known.root.empty() && volatile_root_of(mounts, known.resolved) == known.root &&
         check_has_disk(known.resolved).ok();
}

// It follows no link, because any user can put one into /tmp.
Status create_with_parents(const VolatileRecord& record, const std::string& resolved) {
  constexpr int kFlags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
  ES_TRY(os::FileHandle directory, os::open_file("/", kFlags));
  std::string path;
  for (const std::string_view part : split_nonempty(resolved, '/')) {
    const std::string name(part);
    path += "/" + name;
    const auto known = std::ranges::find(record.paths, path, &VolatilePath::resolved);
    const VolatilePath wanted = known != record.paths.end() ? *known : VolatilePath{.mode = 0755};
    const bool is_new = mkdirat(directory.get(), name.c_str(), 0700) == 0;
    if (!is_new && errno != EEXIST) return os::os_error("cannot create " + path);
    directory = os::FileHandle(openat(directory.get(), name.c_str(), kFlags));
    if (!directory) return os::os_error("cannot open " + path);
    if (is_new && (fchown(directory.get(), wanted.uid, wanted.gid) != 0 ||
                   fchmod(directory.get(), wanted.mode & 07777) != 0))
      return os::os_error("cannot set the owner and the mode of " + path);
  }
  return {};
}

}  // namespace

void track_volatile_paths(const std::string& record, HostPaths& paths) {
  if (paths.empty()) return;
  const MountEntries mounts = os::parse_mountinfo(os::read_mountinfo());
  const VolatileRecord before = load_volatile_record(record);
  VolatileRecord after = before;
  for (HostPath& found : paths) {
    const auto known = std::ranges::find(after.paths, found.path, &VolatilePath::path);
    const bool is_known = known != after.paths.end();
    if (is_known && known->root.empty()) continue;  // The bare mount point looks volatile.
    if (found.kind == HostPathKind::kMissing) {
      if (is_known && !found.lacks_disk && has_same_root(mounts, *known))
        found.volatile_kind =
            S_ISDIR(known->mode) ? HostPathKind::kDirectory : HostPathKind::kOther;
    } else if (const auto now = examine_volatile(mounts, found.path)) {
      (is_known ? *known : after.paths.emplace_back()) = *now;
      // This holds sockets and PID files, for which no task should wait when its board is lost.
      if (now->root == "/run") found.kind = HostPathKind::kOther;
    } else if (is_known) {
      after.paths.erase(known);
    }
  }
  // A node without a leader does not know all paths that are in use, so the others stay while they fit.
  if (after.paths.size() > kMaxHostPaths)
    std::erase_if(after.paths,
                  [&](const auto& one) { return find_path(paths, one.path) == nullptr; });
  if (after.paths != before.paths)
    static_cast<void>(os::write_file_atomically(record, wire::encode(after), 0600).ok());
}

Status recreate_volatile_directories(const std::string& record,
                                     const std::vector<std::string>& paths) {
  if (paths.empty()) return {};
  const VolatileRecord known = load_volatile_record(record);
  for (const VolatilePath& one : known.paths) {
    if (!S_ISDIR(one.mode) || std::ranges::count(paths, one.path, normalized_path) == 0) continue;
    if (has_same_root(os::parse_mountinfo(os::read_mountinfo()), one) && !os::exists(one.resolved))
      ES_CHECK(create_with_parents(known, one.resolved));
  }
  return {};
}

}  // namespace es::volumes
