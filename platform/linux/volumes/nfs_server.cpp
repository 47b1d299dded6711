#include "platform/linux/volumes/nfs_server.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <set>

#include "core/base/big_endian.h"
#include "core/base/text.h"
#include "platform/linux/os/blocking_socket.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/transport/native_address.h"

namespace es::volumes {

namespace {

// For each address. It allows for one lost SYN; a task waits meanwhile.
constexpr Duration kNfsConnectTimeout = milliseconds(1'500);
constexpr Duration kNfsReplyTimeout = seconds(3);
constexpr Duration kNfsLookupTimeout = seconds(5);
// While the mounted address works, a silent name server must not delay each start of a task.
constexpr Duration kMountedNfsLookupTimeout = milliseconds(300);

// Returns no descriptor if it fails.
os::FileHandle connect_to(const SocketAddress& server, const os::Cancellation& cancellation) {
  const sockaddr_storage address = transport::to_native(server).value_or({});
  os::FileHandle probe(socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 &&
      errno != EINPROGRESS)
    return {};
  if (!cancellation.wait(probe.get(), POLLOUT, kNfsConnectTimeout).value_or(false)) return {};
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(probe.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0) return {};
  return probe;
}

// Linux has these files since 5.14.
void redirect_connections(const std::string& from, const std::string& to) {
  const std::string root = "/sys/kernel/sunrpc/xprt-switches/";
  os::DirectoryReader switches(root);
  while (const dirent* group = switches ? switches.next() : nullptr) {
    const std::string directory = root + group->d_name + "/";
    os::DirectoryReader transports(directory);
    while (const dirent* one = transports ? transports.next() : nullptr) {
      const std::string path = directory + one->d_name + "/dstaddr";
      if (os::read_small_file(path).value_or("").starts_with(from + "\n"))
        static_cast<void>(os::write_small_file(path, to).ok());
    }
  }
}

std::set<std::string> mounted_addresses(const std::vector<os::MountEntry>& mounts,
                                        const std::string& host, uint16_t port) {
  std::set<std::string> addresses;
  for (const os::MountEntry& mount : mounts) {
    const std::optional<NfsServer> server = nfs_server_of(mount);
    if (server && is_volume_mount(mount) && server->host == host && server->address.port == port)
      addresses.insert(server->address.ip);
  }
  return addresses;
}

bool have_same_family(const std::string& first, const std::string& second) {
  return (first.find(':') == first.npos) == (second.find(':') == second.npos);
}

bool has_version_4(const std::vector<os::MountEntry>& mounts, const NfsServer& server) {
  return std::ranges::any_of(mounts, [&](const os::MountEntry& mount) {
    return mount.super_options.find(",vers=4") != std::string::npos &&
           nfs_server_of(mount) == server;
  });
}

}  // namespace

std::optional<NfsServer> nfs_server_of(const os::MountEntry& mount) {
  if (mount.type != "nfs" && mount.type != "nfs4") return std::nullopt;
  NfsServer server{mount.source.substr(0, mount.source.find(":/")), {}};
  for (const std::string_view option : split_nonempty(mount.super_options, ',')) {
    const auto [key, value] = cut_at(option, '=');
    if (key == "proto" && !value.starts_with("tcp")) return std::nullopt;
    if (key == "addr") server.address.ip = value;
    if (key == "port") server.address.port = leading_number<uint16_t>(value);
  }
  if (!is_numeric_ip(server.address.ip)) return std::nullopt;
  if (server.address.port == 0) server.address.port = kNfsPort;
  if (server.host.empty() || server.host.starts_with('[')) server.host = server.address.ip;
  return server;
}

bool is_volume_mount(const os::MountEntry& mount) {
  return mount.mount_point.find("/.nfs/") != std::string::npos;
}

bool accepts_connections(const SocketAddress& server, const os::Cancellation& cancellation) {
  return static_cast<bool>(connect_to(server, cancellation));
}

// Calls the procedure NULL (RFC 5531 §9, §11). A server without version 4 refuses, which is an answer too.
bool answers_calls(const SocketAddress& server, const os::Cancellation& cancellation) {
  constexpr uint32_t kRecordMark = 0x8000'0000 | 40, kId = 1, kCall = 0, kRpcVersion = 2,
                     kNfsProgram = 100'003, kNfsVersion = 4;
  std::string call;
  for (const uint32_t word : {kRecordMark, kId, kCall, kRpcVersion, kNfsProgram, kNfsVersion})
    append_big_endian(word, sizeof word, call);
  call.append(20, '\0');  // the procedure, and empty credentials
  const os::FileHandle connection = connect_to(server, cancellation);
  const os::BlockingSocket stream(connection.get(), kNfsReplyTimeout, &cancellation);
  char reply[64];
  return connection && stream.write(call).ok() && stream.read_some(reply).value_or(0) > 0;
}

Status redirect_nfs_volumes(const NfsServer& old, const std::string& new_ip,
                            const os::Cancellation& cancellation) {
  const std::string& old_ip = old.address.ip;
  if (old_ip == new_ip || !have_same_family(old_ip, new_ip)) return {};
  if (accepts_connections(old.address, cancellation)) return {};
  ES_CHECK(cancellation.check());
  for (const os::MountEntry& mount : os::parse_mountinfo(os::read_mountinfo())) {
    const std::optional<NfsServer> server = nfs_server_of(mount);
    if (!server || server->address.ip != old_ip) continue;
    if (!is_volume_mount(mount) || server->host != old.host)
      return unavailable("the NFS server " + old.host + " is now at " + new_ip + ", but " +
                         mount.mount_point + " still uses " + old_ip +
                         "; unmount that, or reboot the node");
  }
  redirect_connections(old_ip, new_ip);
  return {};
}

Result<std::string> locate_nfs_server(const std::string& host, uint16_t port,
                                      const dns::Resolver& resolver,
                                      const os::Cancellation& cancellation) {
  const std::vector<os::MountEntry> mounts = os::parse_mountinfo(os::read_mountinfo());
  const std::set<std::string> mounted = mounted_addresses(mounts, host, port);
  const auto answers = [&](const std::string& ip) {
    return answers_calls({ip, port}, cancellation);
  };
  std::set<std::string> working = mounted;
  std::erase_if(working, std::not_fn(answers));
  const auto resolved = resolver.resolve(
      host, working.empty() ? kNfsLookupTimeout : kMountedNfsLookupTimeout, cancellation);
  if (!resolved.ok() && !working.empty()) return *working.begin();
  if (!resolved.ok()) return prefixed("NFS server: ", resolved.error());

  auto found = std::ranges::find_first_of(*resolved, working);
  if (found == resolved->end())
    found = std::ranges::find_if(
        *resolved, [&](const std::string& ip) { return !mounted.contains(ip) && answers(ip); });
  if (found == resolved->end()) return unavailable("the NFS server " + host + " does not answer");
  for (const std::string& ip : mounted) {
    const NfsServer old{host, {ip, port}};
    // A new mount of NFS 4 would recognize the server, and use its connection to the old address.
    if (has_version_4(mounts, old)) ES_CHECK(redirect_nfs_volumes(old, *found, cancellation));
  }
  return *found;
}

}  // namespace es::volumes
