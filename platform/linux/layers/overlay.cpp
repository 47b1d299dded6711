#include "platform/linux/layers/overlay.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

namespace {

constexpr size_t kMaxOptionBytes = 4095;       // mount(2): a page, including the final zero
constexpr const char* kInitLayer = "../init";  // relative to the other layers
constexpr const char* kMaskLayer = "../mask";
constexpr size_t kMaxImageIdBytes = 256;    // a SHA-256 digest has 71
constexpr long kOverlayMagic = 0x794c7630;  // OVERLAYFS_SUPER_MAGIC

bool is_mounted(const std::string& rootfs) {
  struct statfs info{};
  struct stat here{};
  struct stat above{};
  if (statfs(rootfs.c_str(), &info) != 0 || static_cast<long>(info.f_type) != kOverlayMagic)
    return false;
  // The data directory may itself be on an overlay.
  return stat(rootfs.c_str(), &here) == 0 && stat((rootfs + "/..").c_str(), &above) == 0 &&
         here.st_dev != above.st_dev;
}

// Highest first, as mount(2) expects. A repeated layer counts only at its highest position.
std::string lower_option(const std::vector<std::string>& names) {
  std::set<std::string> seen;
  std::string option;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    if (seen.insert(*name).second) option += *name + ':';
  }
  return option + kInitLayer;
}

// The files that Docker adds to every container. All tasks share this layer, so a start writes
// nothing for it. It is the lowest, so that the image decides the owner and mode of /etc.
Status make_init_layer(const std::string& directory) {
  const std::string last = directory + "/.dockerenv";
  if (os::exists(last)) return {};
  ES_CHECK(os::make_directories(directory + "/etc", 0755));
  if (symlink("/proc/mounts", (directory + "/etc/mtab").c_str()) != 0 && errno != EEXIST)
    return os::os_error("cannot create " + directory + "/etc/mtab");
  ES_CHECK(os::create_file(last, "", 0755));
  return {};
}

// The highest layer hides the objects from the container. A redirect still finds them, because it
// is looked up only in the layers below its stub. Linux 6.5 has data-only layers for this.
Status make_mask_layer(const std::string& directory) {
  const std::string whiteout = directory + "/" + std::string(kObjectsDirectory);
  if (os::exists(whiteout)) return {};
  ES_CHECK(os::make_directories(directory, 0755));
  if (mknod(whiteout.c_str(), S_IFCHR, 0) == 0) return {};
  return os::os_error("cannot create " + whiteout);
}

// Resolves links as the container does. Leaves out the paths that do not exist.
std::set<std::string> resolve_in(const std::string& rootfs, const std::vector<std::string>& paths) {
  std::set<std::string> resolved;
  const auto root = RootedDir::open(rootfs);
  if (!root.ok()) return resolved;
  for (const std::string& path : paths) {
    if (const auto real = root->real_path(path)) resolved.insert("/" + *real);
  }
  return resolved;
}

// True if `upper` has nothing below `path` except `mount_points` and their parent directories. A
// container cannot write to a mount point itself, because the mount hides it.
bool has_only(const std::string& upper, const std::string& path,
              const std::set<std::string>& mount_points) {
  os::DirectoryReader names(upper + path);
  if (!names) return false;
  while (const dirent* entry = names.next()) {
    const std::string child = path + "/" + entry->d_name;
    const bool is_mount_point = mount_points.contains(child);
    if (entry->d_type == DT_REG && is_mount_point) continue;
    const auto below = mount_points.lower_bound(child + "/");
    const bool is_parent = below != mount_points.end() && below->starts_with(child + "/");
    if (entry->d_type != DT_DIR || !(is_mount_point || is_parent) ||
        !has_only(upper, child, mount_points))
      return false;
  }
  return errno == 0;
}

}  // namespace

Result<std::string> read_mounts() {
  constexpr size_t kMaxMountsBytes = 64 << 20;  // enough for the tasks of any board
  return os::read_file("/proc/self/mounts", kMaxMountsBytes);
}

Result<Overlay> Overlay::open(std::string dir, std::string layers_dir) {
  ES_CHECK(os::make_directories(dir, 0711));
  return Overlay(std::move(dir), std::move(layers_dir));
}

Result<std::string> Overlay::mount(TaskId task, const std::string& image_id,
                                   const LowerLayers& layers) {
  const std::string task_dir = dir_ + "/" + task.to_string();
  const std::string rootfs = task_dir + "/rootfs";
  if (is_mounted(rootfs)) return rootfs;
  // Nothing here is synced, because nothing outlives its mount.
  if (os::exists(task_dir)) ES_CHECK(unmount(task));
  ES_CHECK(os::make_directories(task_dir, 0711));
  ES_CHECK(os::create_file(task_dir + "/image", image_id, 0600));
  // upper/dev hides whatever else the image has under that name, as Docker's init layer does. crun
  // before 1.28 relies on /dev being a directory (CVE-2026-47766).
  for (const char* name : {"/upper", "/upper/dev", "/work", "/rootfs"})
    ES_CHECK(os::make_directories(task_dir + name, 0755));

  ES_CHECK(make_init_layer(layers_dir_ + "/" + kInitLayer));
  std::string lower = lower_option(layers.trees);
  if (!layers.objects.empty()) {
    ES_CHECK(make_mask_layer(layers_dir_ + "/" + kMaskLayer));
    lower = kMaskLayer + (":" + lower);
    for (const std::string& objects : layers.objects) lower += ":" + objects;
    lower += ",metacopy=on";
  }
  // With xino, the inode numbers of packs would have 64 bits. Those are too large for stat(2) of
  // many 32-bit programs, and JavaScript rounds different ones to the same number.
  if (!layers.mounts.empty()) lower += ",xino=off";
  // Passes the upper directories by descriptor, because mount(2) would interpret some characters in
  // the path of the data directory.
  const os::FileHandle upper(
      ::open((task_dir + "/upper").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  const os::FileHandle work(::open((task_dir + "/work").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!upper || !work) return os::os_error("cannot open " + task_dir);
  const std::string options =
      "lowerdir=" + lower + ",upperdir=" + upper.proc_path() + ",workdir=" + work.proc_path();
  // Without "volatile", the unmount syncs the whole file system of the data directory.
  const std::string volatile_options = options + ",volatile";
  if (volatile_options.size() > kMaxOptionBytes)
    return over_limit("the image has too many layers to mount: " +
                      std::to_string(layers.trees.size()));
  // From the first mount on, this thread has its own working directory, separate from the process.
  if (unshare(CLONE_FS) != 0)
    return os::os_error("cannot give this thread its own working directory (needs root)");
  if (chdir(layers_dir_.c_str()) != 0) return os::os_error("cannot enter " + layers_dir_);
  // MS_NODEV disables device files for the node's users. crun clears it for the container, whose
  // cgroup decides which devices it can open.
  for (const std::string* tried : {&volatile_options, &options}) {
    if (::mount("overlay", rootfs.c_str(), "overlay", MS_NODEV, tried->c_str()) == 0) return rootfs;
    if (errno != EINVAL) break;  // Linux before 5.10 does not know "volatile"
  }
  return os::os_error("cannot mount the image's root file system (overlayfs)");
}

// The mount moves with the directory above it.
bool Overlay::reuse(TaskId from, TaskId to, const std::vector<std::string>& mount_points) {
  const std::string task_dir = dir_ + "/" + from.to_string();
  const std::string rootfs = task_dir + "/rootfs";
  return is_mounted(rootfs) &&
         has_only(task_dir + "/upper", "", resolve_in(rootfs, mount_points)) &&
         std::rename(task_dir.c_str(), (dir_ + "/" + to.to_string()).c_str()) == 0;
}

Status Overlay::unmount(TaskId task) {
  const std::string task_dir = dir_ + "/" + task.to_string();
  // Detaches the mount. It then exists only until the last process that uses its files ends.
  if (umount2((task_dir + "/rootfs").c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0 &&
      errno != EINVAL && errno != ENOENT) {
    return os::os_error("cannot unmount " + task_dir + "/rootfs");
  }
  const os::FileHandle parent(::open(dir_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!parent) return os::os_error("cannot open " + dir_);
  return os::remove_tree(parent.get(), task.to_string());
}

std::map<TaskId, std::string> Overlay::tasks() const {
  std::map<TaskId, std::string> tasks;
  os::DirectoryReader names(dir_);
  while (const dirent* entry = names.next()) {
    const auto task = TaskId::parse(entry->d_name);
    if (!task) continue;
    tasks[*task] =
        os::read_file(dir_ + "/" + entry->d_name + "/image", kMaxImageIdBytes).value_or("");
  }
  return tasks;
}

}  // namespace es::layers
