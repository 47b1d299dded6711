#pragma once
// What this process uses, according to the kernel. See proc_pid_stat(5).

#include <cstdint>
#include <optional>
#include <string>

namespace es::os {

// A value is absent if /proc does not have it.
struct ProcessUsage {
  std::optional<int64_t> cpu_ns;  // in user and kernel mode, of all threads, without children
  std::optional<int64_t> resident_bytes;
  std::optional<int64_t> virtual_bytes;
  std::optional<int64_t> threads;
  std::optional<int64_t> open_descriptors;
  // Since 1970, by the present setting of the wall clock; precise to a second
  std::optional<int64_t> start_time_ns;
};

ProcessUsage process_usage();

// Returns the bytes written to the block device that holds `path`, by all programs and by the file
// system itself. If there is no such device, as with tmpfs or btrfs, returns what this process and
// its ended children have written to any disk, or 0. Only the difference between calls has meaning.
uint64_t written_bytes(const std::string& path);

}  // namespace es::os
