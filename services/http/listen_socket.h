#pragma once
// Creates the daemon's socket file in such a way that only its group can open it, from the first
// moment on.

#include <sys/types.h>

#include <optional>
#include <string>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::http {

constexpr int kBacklog = 128;  // connections that wait to be accepted

// Returns a listening, non-blocking unix socket at `path` with mode 0660. Replaces the socket file
// of a dead daemon. Errors: kInvalid (the path is too long), kConflict (a daemon answers there),
// kIo.
Result<os::FileHandle> listen_unix(const std::string& path, std::optional<gid_t> group);

// Returns a blocking connection. Errors: kInvalid, kUnavailable.
Result<os::FileHandle> connect_unix(const std::string& path);

}  // namespace es::http
