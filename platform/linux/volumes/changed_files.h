#pragma once
// Finds out from the times of files whether a tree has changed.

#include <string>

#include "core/base/time.h"
#include "platform/linux/os/cancellation.h"

namespace es::volumes {

// Returns true if no file at or below `path` was created, written, renamed or deleted after `since`.
// Another owner or mode is no change. Returns false in any doubt: after an error or a cancellation,
// and on a file system whose times are coarse or come from another clock, such as FAT and NFS.
// A program that overwrites a file, and then sets its time back, is not noticed. It blocks.
bool is_unchanged_since(const std::string& path, WallTime since,
                        const os::Cancellation& cancellation);

}  // namespace es::volumes
