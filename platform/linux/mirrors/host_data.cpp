#include "platform/linux/mirrors/host_data.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "core/model/host_path.h"
#include "platform/linux/mirrors/tree_walk.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/volumes/copy_tree.h"
#include "platform/linux/volumes/host_paths.h"

namespace es::mirrors {

namespace {

// The files are unpacked under the first name, and moved into their place from the second.
constexpr const char* kPartialName = ".edgeswarm-partial";
constexpr const char* kCompleteName = ".edgeswarm-complete";
constexpr size_t kMaxNetworkMounts = 16;  // Each costs a line in the output of a backup.

bool is_disk_type(std::string_view type) {
  constexpr std::array<std::string_view, 9> kOthers{
      "proc", "sysfs", "devtmpfs", "cgroup2", "overlay", "squashfs", "autofs", "nsfs", "devpts"};
  return !volumes::is_network_type(type) && std::ranges::count(kOthers, type) == 0;
}

std::string mount_point_of(const std::string& path, const std::vector<os::MountEntry>& mounts) {
  std::string found;
  for (const os::MountEntry& mount : mounts) {
    if (is_within(path, mount.mount_point) && mount.mount_point.size() > found.size())
      found = mount.mount_point;
  }
  return found;
}

// A file system, Windows or macOS puts these on a disk that is empty to its user.
bool has_files(const std::string& directory) {
  constexpr std::array<std::string_view, 7> kIgnored{
      kPartialName, "lost+found",      "$RECYCLE.BIN", "System Volume Information",
      ".fseventsd", ".Spotlight-V100", ".Trashes"};
  return std::ranges::any_of(os::list_names(directory).value_or({}), [&](const std::string& name) {
    return std::ranges::count(kIgnored, name) == 0;
  });
}

// All names are read first, because some file systems skip names while a directory changes, and the
// removal would then take those files.
Status move_into_place(const std::string& complete, const std::string& directory,
                       const std::string& only_name) {
  ES_TRY(const os::FileHandle from, os::open_file(complete, O_RDONLY | O_DIRECTORY));
  ES_TRY(const os::FileHandle to, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (only_name.empty()) ES_CHECK(volumes::copy_attributes(from.get(), to.get()));
  ES_TRY(const std::vector<std::string> names, os::list_names(complete));
  for (const std::string& name : names) {
    if ((only_name.empty() || only_name == name) &&
        !volumes::move_unless_taken(from.get(), to.get(), name.c_str()))
      return os::os_error("cannot move the files into " + directory);
  }
  if (!os::sync_file_system(to.get())) return os::os_error("cannot write " + directory);
  return os::remove_tree(complete);
}

// The archive has the owner of `directory`, so the trial leaves no trace.
Status unpack_into(const std::string& directory, layers::ByteSource& archive) {
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(directory));
  return volumes::keeps_owner(root.descriptor()) ? unpack_volume(archive, root)
                                                 : unpack_without_owners(archive, root);
}

// FUSE serves local disks, too.
std::string real_path_of(const std::string& path) {
  const std::string real = volumes::resolve_local_path(path);
  return real.empty() ? normalized_path(path) : real;
}

// A directory may also contain the mount point of that disk.
bool is_on_disk_of(const std::string& path, const std::string& backups,
                   const std::vector<os::MountEntry>& mounts) {
  const std::string disk = mount_point_of(backups, mounts);
  return os::share_a_disk(path, backups) || (disk != backups && is_within(disk, path));
}

}  // namespace

Result<HostData> open_host_data(const std::string& path, const std::string& data_dir,
                                const std::string& backups_dir) {
  ES_CHECK(volumes::check_has_disk(path));
  const std::string real = real_path_of(path);
  const std::string own = volumes::resolve_local_path(data_dir);
  const std::string backups = backups_dir.empty() ? "" : real_path_of(backups_dir);
  if (is_system_path(real) || (!own.empty() && is_within(real, own)))
    return unsupported("it belongs to the system");
  if (real == backups) return unsupported("it is the directory of the backups");
  const std::vector<os::MountEntry> mounts = os::parse_mountinfo(os::read_mountinfo());
  std::vector<std::string> hidden{own, backups};
  const std::string mount_point = mount_point_of(real, mounts);
  std::vector<std::string> network_mounts;
  for (const os::MountEntry& mount : mounts) {
    if (mount.mount_point == mount_point && volumes::is_network_type(mount.type))
      return unsupported("it is on a file server");
    if (!is_disk_type(mount.type)) hidden.push_back(mount.mount_point);
    if (volumes::is_network_type(mount.type) && is_within(mount.mount_point, real) &&
        network_mounts.size() < kMaxNetworkMounts)
      network_mounts.push_back(mount.mount_point);
  }
  struct stat info{};
  if (stat(real.c_str(), &info) != 0)
    return errno == ENOENT ? not_found("it is missing") : os::os_error("cannot read " + path);
  const bool is_file = !S_ISDIR(info.st_mode);
  if (is_file && !(S_ISREG(info.st_mode) && HostPath{path, HostPathKind::kFile}.holds_data()))
    return unsupported("it is a socket, a device, or a single file in /etc or /usr");
  if (is_file && real.substr(real.rfind('/')) != path.substr(path.rfind('/')))
    return invalid(path + " is a link to a file with another name; bind " + real + " instead");
  const std::string top = is_file ? layers::parent_path(real) : real;
  ES_TRY(layers::RootedDir root, layers::RootedDir::open(top + "/."));
  root.hide([top, is_file, real, hidden = std::move(hidden)](const std::string& inner) {
    if (inner.empty()) return false;
    const std::string whole = top + "/" + inner;
    return is_file ? whole != real : is_system_path(whole) || std::ranges::count(hidden, whole) > 0;
  });
  const bool has_own_disk =
      os::device_of(real) != os::device_of("/") && os::device_of(real) != os::device_of(data_dir);
  return HostData{std::move(root), is_file, has_own_disk ? mount_point : "",
                  !backups.empty() && is_on_disk_of(real, backups, mounts),
                  std::move(network_mounts)};
}

Result<uint64_t> measure_tree(const layers::RootedDir& root, const std::string& spill_directory,
                              const os::Cancellation& cancellation) {
  constexpr uint64_t kBytesPerFile = 256;  // its records, and its entry in the index
  uint64_t bytes = 0;
  for (TreeWalk files(root, std::make_shared<Spill>(spill_directory));;) {
    ES_CHECK(cancellation.check());
    ES_TRY(const WalkedFile* const file, files.next());
    if (file == nullptr) return bytes;
    bytes += kBytesPerFile + static_cast<uint64_t>(std::min<int64_t>(
                                 file->info.st_size, int64_t{file->info.st_blocks} * 512));
  }
}

// Without its disk, the path would be a directory on the card, and the disk would later hide the files.
Result<bool> restore_host_data(const std::string& path, bool is_file,
                               const std::string& mount_point, layers::ByteSource& archive) {
  const std::string directory = is_file ? layers::parent_path(path) : path;
  const std::string name = is_file ? path.substr(directory.size() + 1) : "";
  const std::string partial = directory + "/" + kPartialName;
  const std::string complete = directory + "/" + kCompleteName;
  if (const Status listed = volumes::check_has_disk(path); !listed.ok())
    return over_limit(listed.error().message);
  if (os::exists(complete)) {
    ES_CHECK(move_into_place(complete, directory + "/.", name));
    ES_CHECK(layers::skip_all(archive));
    return true;
  }
  if (is_file ? os::may_exist(path) : has_files(path)) return false;
  const std::vector<os::MountEntry> mounts = os::parse_mountinfo(os::read_mountinfo());
  if (!mount_point.empty() &&
      std::ranges::count(mounts, mount_point, &os::MountEntry::mount_point) == 0)
    return over_limit("it was on the disk at " + mount_point + "; mount a disk there");
  ES_CHECK(os::make_directories(directory + "/.", 0755));
  ES_CHECK(os::remove_tree(partial));
  ES_CHECK(os::make_directories(partial, 0700));
  if (const Status unpacked = unpack_into(partial, archive); !unpacked.ok()) {
    static_cast<void>(os::remove_tree(partial).ok());
    return unpacked.error();
  }
  ES_CHECK(os::rename_durably(partial, complete));
  ES_CHECK(move_into_place(complete, directory + "/.", name));
  return true;
}

}  // namespace es::mirrors
