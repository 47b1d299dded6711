#include "platform/linux/volumes/nfs_mount.h"

#include <sys/mount.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <functional>

#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/volumes/nfs_server.h"

namespace es::volumes {

namespace {

constexpr uint16_t kRpcbindPort = 111;
// It is above the time in which the disks of a server spin up. All other volumes of the node wait meanwhile.
constexpr unsigned kNfsCallTimeoutSeconds = 20;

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

// Returns the errno of a system call, 0 if it succeeds, or ETIMEDOUT. It runs in a child process,
// because only a fatal signal ends the kernel's wait for a server. Pre: `call` is async-signal-safe.
int call_with_timeout(const std::function<int()>& call) {
  const pid_t child = fork();
  if (child < 0) return errno;
  if (child == 0) {
    syscall(SYS_close_range, 0, ~0U, 0);  // the daemon's locks and sockets
    sigset_t blocked;                     // the daemon's handlers must not run here
    sigfillset(&blocked);
    sigdelset(&blocked, SIGALRM);
    sigprocmask(SIG_SETMASK, &blocked, nullptr);
    signal(SIGALRM, SIG_DFL);
    alarm(kNfsCallTimeoutSeconds);
    _exit(call() == 0 ? 0 : errno);
  }
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return errno;
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : ETIMEDOUT;
}

// It resolves only the parent directory, so that it does not contact the server.
std::optional<os::MountEntry> mount_at(const std::string& path) {
  const size_t slash = path.rfind('/');
  const std::string point = os::resolved_path(path.substr(0, slash)) + path.substr(slash);
  for (const os::MountEntry& one : os::parse_mountinfo(os::read_mountinfo())) {
    if (one.mount_point == point) return one;
  }
  return std::nullopt;
}

// Only NFS 3 has `mountaddr`, which a redirection leaves as it was. Such a mount waits up to three
// minutes for the end of its old connection, while a new one works at once.
bool has_other_address(const os::MountEntry& mounted, const std::string& address) {
  return std::ranges::any_of(split_nonempty(mounted.super_options, ','),
                             [&](std::string_view option) {
                               const auto [key, value] = cut_at(option, '=');
                               return (key == "addr" || key == "mountaddr") && value != address;
                             });
}

// The table of mounts shows this text, and so keeps the server's name for locate_nfs_server().
// A name in `device` is dropped, because only `addr` selects the server.
std::string mount_source(const Volume& volume) {
  const std::string host = volume.flag_value("addr");
  const std::string device = volume.option("device");
  const size_t colon = device.find(":/");
  if (colon == device.npos) return device;
  return (is_numeric_ip(host) ? "" : host) + device.substr(colon);
}

// Returns 0, or the most telling errno of the attempts.
int mount_any_version(const Volume& volume, const std::string& path, const std::string& address) {
  const std::string given = volume.option("o");
  std::string common = "addr=" + address;
  unsigned long flags = 0;
  for (const std::string_view option : split_nonempty(given, ',')) {
    const auto* flag =
        std::ranges::find(kMountFlags, option, [](const auto& one) { return one.first; });
    if (flag != std::end(kMountFlags))
      flags |= flag->second;
    else if (!option.starts_with("addr="))
      common.append(",").append(option);
  }
  const std::string source = mount_source(volume);
  const std::string type = volume.option("type");
  const bool has_rpcbind = accepts_connections({"127.0.0.1", kRpcbindPort}, os::Cancellation());
  int reported = EPROTONOSUPPORT;
  for (const std::string& version : nfs_version_options(volume, has_rpcbind)) {
    const std::string options = common + "," + version;
    const int code = call_with_timeout(
        [&] { return mount(source.c_str(), path.c_str(), type.c_str(), flags, options.c_str()); });
    if (code == 0 || code == ENODEV) return code;
    if (reported == EPROTONOSUPPORT || reported == EINVAL) reported = code;
    if (code == ETIMEDOUT) break;
  }
  return reported;
}

Error silent_server(const std::string& host) {
  return unavailable("the NFS server " + host +
                     " accepts connections, but does not answer; if this node has used it at "
                     "another address, reboot the node");
}

}  // namespace

std::vector<std::string> nfs_version_options(const Volume& volume, bool has_rpcbind) {
  std::string version = volume.option("type") == "nfs4" ? "4" : "";
  const std::string given = volume.option("o");
  for (const std::string_view option : split_nonempty(given, ',')) {
    const auto [key, value] = cut_at(option, '=');
    if (key == "vers" || key == "nfsvers") version = value;
    if (key == "v2" || key == "v3" || key.starts_with("v4")) version = key.substr(1);
  }
  if (const std::string minor = volume.flag_value("minorversion"); !minor.empty())
    version = "4." + minor;
  const std::string locks = has_rpcbind || volume.has_flag("lock") ? "" : ",nolock";
  if (version.empty()) return {"vers=4.2", "vers=4.1", "vers=4.0", "vers=3" + locks};
  if (version == "4") return {"vers=4.2", "vers=4.1", "vers=4.0"};
  return {"vers=" + version + (version.starts_with('4') ? "" : locks)};
}

Status mount_nfs(const Volume& volume, const std::string& path, const dns::Resolver& resolver) {
  // The kernel takes only addresses, and would wait minutes for a server that is off.
  const std::string host = volume.flag_value("addr");
  const auto port = leading_number<uint16_t>(volume.flag_value("port"));
  ES_TRY(const std::string address,
         locate_nfs_server(host, port == 0 ? kNfsPort : port, resolver, os::Cancellation()));
  if (const std::optional<os::MountEntry> old = mount_at(path)) {
    struct statfs space{};
    const int code = has_other_address(*old, address)
                         ? ESTALE
                         : call_with_timeout([&] { return statfs(path.c_str(), &space); });
    if (code == 0) return {};
    if (code == ETIMEDOUT) return silent_server(host);
    call_with_timeout([&] { return umount2(path.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW); });
    if (mount_at(path)) return unavailable("cannot unmount the stale NFS mount " + path);
  }
  ES_CHECK(os::make_directories(path, 0700));
  const int code = mount_any_version(volume, path, address);
  if (code == 0) return {};
  if (code == ENODEV) return unsupported("the kernel of this node does not have NFS");
  if (code == ETIMEDOUT) return silent_server(host);
  return os::os_error("cannot mount " + volume.option("device") + " from " + address, code);
}

}  // namespace es::volumes
