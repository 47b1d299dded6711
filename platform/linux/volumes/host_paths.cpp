#include "platform/linux/volumes/host_paths.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "platform/linux/os/absent_disks.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/os/os_error.h"

namespace es::volumes {

namespace {

// The last mount above a path counts.
bool is_on_network(const std::vector<os::MountEntry>& mounts, const std::string& path) {
  bool is_network = false;
  for (const os::MountEntry& one : mounts) {
    if (is_within(path, one.mount_point)) is_network = is_network_type(one.type);
  }
  return is_network;
}

// A link may lead to the mount point, below which the rest of the path does not exist.
bool lacks_disk(const os::AbsentDisks& absent, std::string path) {
  if (absent.empty()) return false;
  if (!absent.mount_point_of(path).empty()) return true;
  while (path.starts_with('/') && !os::exists(path)) path.resize(path.rfind('/'));
  return !absent.mount_point_of(os::resolved_path(path)).empty();
}

HostPathKind kind_of(const std::string& path) {
  constexpr unsigned kNfs = 0x6969, kSmb2 = 0xfe534d42, kCifs = 0xff534d42;
  struct stat info{};
  struct statfs disk{};
  if (stat(path.c_str(), &info) != 0 || statfs(path.c_str(), &disk) != 0)
    return HostPathKind::kMissing;
  const auto type = static_cast<unsigned>(disk.f_type);  // a link or an automount may lead there
  if (type == kNfs || type == kSmb2 || type == kCifs) return HostPathKind::kOther;
  if (S_ISDIR(info.st_mode)) return HostPathKind::kDirectory;
  return S_ISREG(info.st_mode) ? HostPathKind::kFile : HostPathKind::kOther;
}

}  // namespace

HostPaths examine_paths(const std::vector<std::string>& paths) {
  const std::vector<os::MountEntry> mounts = os::parse_mountinfo(os::read_mountinfo());
  HostPaths found;
  const os::AbsentDisks absent = os::AbsentDisks::read();
  for (const std::string& path : paths) {
    if (is_on_network(mounts, path))
      found.push_back({path, HostPathKind::kOther});
    else if (lacks_disk(absent, path))
      found.push_back({path, HostPathKind::kMissing, true});
    else
      found.push_back({path, kind_of(path)});
    if (found.back().kind == HostPathKind::kDirectory)
      found.back().is_empty = os::DirectoryReader(path).next() == nullptr;
  }
  return found;
}

std::string resolve_local_path(const std::string& path) {
  constexpr int kMaxFollowedLinks = 40;  // as in Linux
  std::vector<os::MountEntry> may_hang = os::parse_mountinfo(os::read_mountinfo());
  std::erase_if(may_hang, [](const os::MountEntry& one) {
    return one.type != "autofs" && !one.type.starts_with("fuse") && !is_network_type(one.type);
  });
  std::string resolved;
  std::string rest = normalized_path(path);
  for (int link_count = 0; !rest.empty();) {
    const std::string step = rest.substr(0, rest.find('/', 1));
    rest.erase(0, step.size());
    if (step == "/..") {
      resolved = resolved.substr(0, resolved.rfind('/'));
      continue;
    }
    const std::string next = resolved + step;
    if (std::ranges::count(may_hang, next, &os::MountEntry::mount_point) > 0) return {};
    const std::string target = os::link_target(AT_FDCWD, next);
    if (target.empty()) {
      resolved = next;
      continue;
    }
    if (++link_count > kMaxFollowedLinks) return {};
    if (target.starts_with('/')) resolved.clear();
    rest = normalized_path(target) + rest;
  }
  return resolved.empty() ? "/" : resolved;
}

Status check_has_disk(const std::string& path) {
  const std::string mount_point = os::AbsentDisks::read().mount_point_of(normalized_path(path));
  if (mount_point.empty()) return {};
  return unavailable("the disk of " + mount_point +
                     " is missing; connect and mount it, or remove its line from /etc/fstab");
}

bool keeps_owner(int file) {
  constexpr uid_t kOwner = 1;
  constexpr mode_t kMode = 0640;
  if (geteuid() != 0) return true;
  struct stat info{};
  return fchown(file, kOwner, kOwner) == 0 && fchmod(file, kMode) == 0 && fstat(file, &info) == 0 &&
         info.st_uid == kOwner && (info.st_mode & 07777) == kMode;
}

Status check_keeps_owners(const std::string& directory) {
  if (geteuid() != 0) return {};
  std::string path = directory + "/.owners-XXXXXX";
  const os::FileHandle file(mkstemp(path.data()));
  if (!file) return os::os_error("cannot create a file in " + directory);
  const bool keeps = keeps_owner(file.get());
  unlink(path.c_str());
  if (keeps) return {};
  return unsupported(
      "the file system of " + directory +
      " cannot keep owners and modes, as FAT, exFAT and NTFS cannot; format it with ext4");
}

// An automount (autofs) is not among them: it often hides a USB disk, and an access mounts that.
bool is_network_type(std::string_view type) {
  constexpr std::array<std::string_view, 10> kTypes{
      "nfs", "nfs4",     "cifs",       "smb3",           "ceph",
      "9p",  "virtiofs", "fuse.sshfs", "fuse.glusterfs", "fuse.rclone"};
  return std::ranges::count(kTypes, type) > 0;
}

}  // namespace es::volumes
