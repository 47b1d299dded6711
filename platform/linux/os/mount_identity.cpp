#include "platform/linux/os/mount_identity.h"

#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>

#include "platform/linux/os/cancellation.h"

namespace es::os {

namespace {

constexpr unsigned kUniqueMountId = 0x4000;  // STATX_MNT_ID_UNIQUE, which older headers lack

// inotify returns the number of a watch again for as long as that watch lives, and an unmount ends
// it. Kernels before 6.8 have no other such number, because they use the ID of a mount again at once.
uint64_t watch_identity(const std::string& directory) {
  static const int watches = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
  static const auto process = static_cast<uint64_t>(steady_now().ns);
  for (std::array<char, 4'096> ended{}; read(watches, ended.data(), ended.size()) > 0;) {
  }
  const int watch = inotify_add_watch(watches, directory.c_str(), IN_DELETE_SELF | IN_ONLYDIR);
  return watch < 0 ? 0 : process + static_cast<uint64_t>(watch);
}

}  // namespace

uint64_t mount_identity(const std::string& directory) {
  struct statx info{};
  if (statx(AT_FDCWD, directory.c_str(), AT_STATX_DONT_SYNC, kUniqueMountId, &info) != 0) return 0;
  return (info.stx_mask & kUniqueMountId) != 0 ? info.stx_mnt_id : watch_identity(directory);
}

uint64_t mount_identity(int directory) {
  return mount_identity("/proc/self/fd/" + std::to_string(directory));
}

}  // namespace es::os
