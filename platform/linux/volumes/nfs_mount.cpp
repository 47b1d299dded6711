#include "platform/linux/volumes/nfs_mount.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/transport/native_address.h"

namespace es::volumes {

namespace {

constexpr uint16_t kNfsPort = 2049;
// For each address. An NFS server is on the local network, and a task waits for the mount.
constexpr int kConnectTimeoutMs = 750;

// Other options go to the file system. The container's own mount handles "ro".
constexpr std::pair<std::string_view, unsigned long> kMountFlags[] = {{"nosuid", MS_NOSUID},
                                                                      {"nodev", MS_NODEV},
                                                                      {"noexec", MS_NOEXEC},
                                                                      {"noatime", MS_NOATIME},
                                                                      {"nodiratime", MS_NODIRATIME},
                                                                      {"relatime", 0},
                                                                      {"defaults", 0},
                                                                      {"exec", 0},
                                                                      {"ro", 0},
                                                                      {"rw", 0}};

// Does not contact the server.
bool is_mount_point(const std::string& path) {
  struct statx info{};
  return statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC, 0, &info) == 0 &&
         (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool accepts_connections(const SocketAddress& server) {
  const sockaddr_storage address = transport::to_native(server).value_or({});
  const os::FileHandle probe(
      socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 &&
      errno != EINPROGRESS)
    return false;
  pollfd connected{probe.get(), POLLOUT, 0};
  int count = 0;
  do count = poll(&connected, 1, kConnectTimeoutMs);
  while (count < 0 && errno == EINTR);
  return connected.revents == POLLOUT;
}

// The kernel takes only addresses, and would wait minutes for a server that is off.
Result<std::string> find_server(const Volume& volume, const dns::Resolver& resolver) {
  const auto port = static_cast<uint16_t>(std::atoi(volume.flag_value("port").c_str()));
  ES_TRY(const auto addresses,
         resolver.resolve(volume.flag_value("addr"), seconds(5), os::Cancellation()));
  for (const std::string& address : addresses) {
    if (accepts_connections({address, port == 0 ? kNfsPort : port})) return address;
  }
  return unavailable("the NFS server " + volume.flag_value("addr") + " does not answer");
}

}  // namespace

Status mount_nfs(const Volume& volume, const std::string& path, const dns::Resolver& resolver) {
  if (is_mount_point(path)) return {};
  ES_CHECK(os::make_directories(path, 0700));
  ES_TRY(const std::string address, find_server(volume, resolver));
  const std::string given = volume.option("o");
  std::string options = "addr=" + address;
  unsigned long flags = 0;
  for (const std::string_view option : split_nonempty(given, ',')) {
    const auto* flag =
        std::ranges::find(kMountFlags, option, [](const auto& one) { return one.first; });
    if (flag != std::end(kMountFlags))
      flags |= flag->second;
    else if (!option.starts_with("addr="))
      options.append(",").append(option);
  }
  const std::string device = volume.option("device");
  if (mount(device.c_str(), path.c_str(), volume.option("type").c_str(), flags, options.c_str()) ==
      0)
    return {};
  if (errno == ENODEV) return unsupported("the kernel of this node does not have NFS");
  return os::os_error("cannot mount " + device + " from " + address);
}

}  // namespace es::volumes
