#pragma once
// The sources of bind mounts that a reboot removes: those on a tmpfs or in /tmp. A missing path does
// not show whether it was there or on a disk below, so the node keeps a record
// (docs/internals/design/volumes.md#bindings). Both functions block. `record` is the path of that
// file; if it is damaged, it counts as empty.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/host_path.h"

namespace es::volumes {

constexpr const char* kVolatilePathsFile = "/volatile-paths";  // It is in the data directory.

// Records the paths that exist, and sets `volatile_kind` of the missing ones. It writes only after a
// change; if that fails, the next call tries again. Only one thread may call it.
void track_volatile_paths(const std::string& record, HostPaths& paths);

// Creates those of `paths` that were such directories and are missing, with their last owner and
// mode. It does not access the others. Errors: kIo.
Status recreate_volatile_directories(const std::string& record,
                                     const std::vector<std::string>& paths);

}  // namespace es::volumes
