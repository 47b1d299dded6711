#pragma once
// Reads the I/O counters of the device below a file system (Linux: Documentation/block/stat.rst).
// None of this waits for the device.

#include <cstdint>
#include <optional>
#include <string>

namespace es::os {

// The first two count since the boot, and may wrap around on a 32-bit kernel.
struct BlockCounters {
  uint64_t completed_writes = 0;
  uint64_t busy_ms = 0;  // time with requests in flight
  uint64_t requests_in_flight = 0;
};

// Returns the file in sysfs for the device of the file system that has `path`; empty if that has no
// device, as tmpfs and NFS.
std::string block_counters_file(const std::string& path);

// Returns nothing if `file` is empty or the device is gone.
std::optional<BlockCounters> read_block_counters(const std::string& file);

}  // namespace es::os
