#include "platform/linux/layers/pack_mount.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>

#include "platform/linux/layers/squashfs.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

// Another program can take a free loop device between the two calls that it needs.
constexpr int kMaxLoopAttempts = 64;

// Returns the loop device that has this very file, if there is one. An open device stays attached.
os::FileHandle find_loop_device(const std::string& path, int file) {
  struct stat wanted{};
  os::DirectoryReader devices("/sys/block");
  if (fstat(file, &wanted) != 0) return {};
  while (const dirent* entry = devices ? devices.next() : nullptr) {
    const std::string name = entry->d_name;
    if (!name.starts_with("loop") ||
        !os::read_small_file("/sys/block/" + name + "/loop/backing_file")
             .value_or("")
             .ends_with(path.substr(path.rfind('/')) + "\n"))
      continue;
    os::FileHandle device(open(("/dev/" + name).c_str(), O_RDONLY | O_CLOEXEC));
    loop_info64 info{};
    if (ioctl(device.get(), LOOP_GET_STATUS64, &info) == 0 && info.lo_device == wanted.st_dev &&
        info.lo_inode == wanted.st_ino)
      return device;
  }
  return {};
}

// The kernel ignores `is_direct` if the file's file system has no direct I/O.
Result<os::FileHandle> attach_loop_device(int file, bool is_direct) {
  const os::FileHandle control(open("/dev/loop-control", O_RDWR | O_CLOEXEC));
  loop_config config{};
  config.fd = static_cast<uint32_t>(file);
  config.info.lo_flags = LO_FLAGS_READ_ONLY | LO_FLAGS_AUTOCLEAR;
  if (is_direct) config.info.lo_flags |= LO_FLAGS_DIRECT_IO;
  for (int attempt = 0; control && attempt < kMaxLoopAttempts; ++attempt) {
    const int number = ioctl(control.get(), LOOP_CTL_GET_FREE);
    if (number < 0) break;
    os::FileHandle device(
        open(("/dev/loop" + std::to_string(number)).c_str(), O_RDONLY | O_CLOEXEC));
    if (device && ioctl(device.get(), LOOP_CONFIGURE, &config) == 0) return device;
    if (errno != EBUSY && errno != ENXIO) break;
  }
  return os::os_error("cannot get a loop device");
}

Status mount_device(const os::FileHandle& device, const std::string& point) {
  ES_CHECK(os::make_directories(point, 0700));
  const std::string source = os::link_target(AT_FDCWD, device.proc_path());
  if (mount(source.c_str(), point.c_str(), "squashfs", MS_RDONLY | MS_NODEV, nullptr) != 0)
    return os::os_error("cannot mount SquashFS with zstd");
  // The card still has its read-ahead. A second one would decompress blocks that nobody needs, which
  // made a program that is short of memory 2.5 times as slow. Linux 7.3 resets this at the mount.
  ioctl(device.get(), BLKRASET, 0UL);
  return {};
}

}  // namespace

Result<PackMount> PackMount::mount(const std::string& path, std::string point,
                                   const std::function<bool()>& is_direct) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_RDONLY | O_NOATIME));
  os::FileHandle device = find_loop_device(path, file.get());
  if (!device) {
    ES_TRY(device, attach_loop_device(file.get(), is_direct()));
  }
  ES_CHECK(mount_device(device, point));
  return PackMount(std::move(point));
}

PackMount::~PackMount() {
  if (!point_.empty()) umount2(point_.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
}

// The kernels of Debian and of Raspberry Pi keep a decompressor for each core and mount, and cannot free it.
size_t affordable_pack_mounts() {
  const auto cores = static_cast<uint64_t>(std::max(sysconf(_SC_NPROCESSORS_CONF), 1L));
  const uint64_t mount_bytes = (100 << 10) + cores * (512 << 10);
  struct sysinfo machine{};
  if (sysinfo(&machine) != 0) return SIZE_MAX;
  return static_cast<size_t>(uint64_t{machine.totalram} * machine.mem_unit / 32 / mount_bytes);
}

Status try_pack_mount(const std::string& point) {
  // Every Linux since 4.19 has metacopy; its configuration only sets the default.
  if (os::exists("/sys/module/overlay") && !os::exists("/sys/module/overlay/parameters/metacopy"))
    return unsupported("overlayfs has no metacopy");
  LayerTree tree;
  tree.make_opaque(LayerTree::kRoot);
  const SquashfsTables pack = make_squashfs_tables(tree, ExtentTable(), 0, kSuperblockBytes);
  std::string bytes = pack.superblock;
  for (const std::string_view piece : pack.tables) bytes += piece;
  const os::FileHandle file = os::open_memory_file();
  if (!os::write_all(file.get(), bytes)) return os::os_error("cannot write a test file");
  const auto device = attach_loop_device(file.get(), false);
  const Status mounted = device.ok() ? mount_device(*device, point) : device.error();
  if (!mounted.ok()) return unsupported(mounted.error().message);
  const std::string root = point + "/" + std::string(kTreeLayer);
  const bool has_xattrs = getxattr(root.c_str(), "trusted.overlay.opaque", nullptr, 0) == 1;
  umount2(point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  return has_xattrs ? Status() : unsupported("SquashFS has no extended attributes");
}

}  // namespace es::layers
