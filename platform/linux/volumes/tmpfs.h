#pragma once
// Makes the file system of a volume that lives in memory.

#include <string>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::volumes {

// Returns a mount without a path, which ends with its descriptor. The options are those of mount(8).
Result<os::FileHandle> new_tmpfs(const std::string& options);

}  // namespace es::volumes
