#pragma once
// NfsServer: the server of an NFS mount. No function here accesses a mount, because that may hang.
// Those that take a Cancellation block for seconds.

#include <optional>
#include <string>

#include "core/model/address.h"
#include "platform/linux/dns/resolver.h"
#include "platform/linux/os/mount_table.h"

namespace es::volumes {

constexpr uint16_t kNfsPort = 2049;

struct NfsServer {
  std::string host;       // a name or an address, as the user wrote it
  SocketAddress address;  // to which the kernel connects

  auto operator<=>(const NfsServer&) const = default;
};

// Returns nothing unless `mount` is one of NFS over TCP.
std::optional<NfsServer> nfs_server_of(const os::MountEntry& mount);
// True for the mounts that VolumeStore makes.
bool is_volume_mount(const os::MountEntry& mount);

bool accepts_connections(const SocketAddress& server, const os::Cancellation& cancellation);
// True if the server replies to a call. One whose disk hangs may still accept connections.
bool answers_calls(const SocketAddress& server, const os::Cancellation& cancellation);

// Moves the kernel's connections to `new_ip`, also under running tasks, if the old address is dead.
// Errors: kUnavailable if that would move any mount but a volume with the same name for its server.
Status redirect_nfs_volumes(const NfsServer& old, const std::string& new_ip,
                            const os::Cancellation& cancellation);

// Returns the address at which `host` answers calls, and prefers one that a volume uses already.
// Redirects the host's volumes of NFS 4 there. Errors: kUnavailable; those of Resolver.
Result<std::string> locate_nfs_server(const std::string& host, uint16_t port,
                                      const dns::Resolver& resolver,
                                      const os::Cancellation& cancellation);

}  // namespace es::volumes
