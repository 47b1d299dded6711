#pragma once
// The sockets of HTTP servers. The daemon's socket file is created in such a way that only its
// group can open it, from the first moment on.

#include <sys/types.h>

#include <optional>
#include <string>

#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/os/file_handle.h"

namespace es::http {

// Connections that wait to be accepted (listen(2)). Equal to the server's default max_connections.
constexpr int kListenBacklog = 128;

// Returns a listening, non-blocking unix socket at `path` with mode 0660. Replaces the socket file
// of a dead daemon. Errors: kInvalid (the path is too long), kConflict (another daemon listens
// there), kIo.
Result<os::FileHandle> listen_unix(const std::string& path, std::optional<gid_t> group);

// Returns a listening, non-blocking TCP socket. If the port of `address` is 0, it is set to the
// free one that the kernel has chosen. Errors: kInvalid (not a numeric address), kIo (the port is
// in use, or this machine does not have the address).
Result<os::FileHandle> listen_tcp(SocketAddress& address);

// Returns a blocking connection. Errors: kInvalid, kUnavailable.
Result<os::FileHandle> connect_unix(const std::string& path);

}  // namespace es::http
