#pragma once
// Measures the room on a file system.

#include <string>

#include "core/base/result.h"
#include "core/model/disk_space.h"

namespace es::os {

// Both return all zeros after an error, which the next write then reports.
DiskSpace disk_space(const std::string& path);
DiskSpace disk_space(int file);

// Checks that this much more leaves the room better than `limit`. Errors: kLimit.
Status check_room(const DiskSpace& disk, uint64_t bytes, uint64_t inodes,
                  Room limit = Room::kCritical);

}  // namespace es::os
