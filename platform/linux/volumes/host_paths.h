#pragma once
// Examines the sources of bind mounts, and the file system that holds volumes.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/host_path.h"

namespace es::volumes {

// Follows links, as a mount does. Blocks, but not for a file server that hangs. `paths` are sorted.
HostPaths examine_paths(const std::vector<std::string>& paths);

// Returns the absolute `path` without links and "..", also if it does not exist. The result is empty
// if the links form a loop, or if the path enters a mount that may hang: a file server, FUSE or an
// automount. It does not access such a mount.
std::string resolve_local_path(const std::string& path);

// Checks that what is written to `path` would not land below the mount point of an absent disk (see
// os::AbsentDisks). It does not access `path`. Errors: kUnavailable.
Status check_has_disk(const std::string& path);

// Tries to give the open file or directory another owner and mode, which it may keep. FAT refuses owners,
// and ntfs-3g accepts and ignores them. Returns true if this process is not root, and so cannot tell.
bool keeps_owner(int file);

// Tries keeps_owner() with a new file in `directory`.
// Errors: kUnsupported, kIo.
Status check_keeps_owners(const std::string& directory);

// Returns true for the type of a file system that a server provides.
bool is_network_type(std::string_view type);

}  // namespace es::volumes
