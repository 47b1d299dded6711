#pragma once
// The kernel's count of what is written to a disk.

#include <cstdint>
#include <string>

namespace es::os {

// Returns the bytes written to the block device that holds `path`, by all programs and by the file
// system itself. If there is no such device, as with tmpfs or btrfs, returns what this process and
// its ended children have written to any disk, or 0. Only the difference between calls has meaning.
uint64_t written_bytes(const std::string& path);

}  // namespace es::os
