#pragma once
// Finds the device below a file system, and reads its I/O counters (Linux:
// Documentation/block/stat.rst). None of this waits for the device, except for the lookup of a path.

#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace es::os {

// Returns the device number (`st_dev`) of the file system that has `path`; 0 after an error.
uint64_t device_of(const std::string& path);
// Exists only for a block device.
std::string sysfs_directory(uint64_t device);
// Returns false if the number was never that of a block device, or if its disk has been removed.
bool has_block_device(uint64_t device);
// Returns the block devices of the mounts that the process sees, also those that have been removed.
// Btrfs is not among them. Empty after an error.
std::set<uint64_t> mounted_block_devices(int64_t pid);

// All but the requests in flight count since the boot, and may wrap around on a 32-bit kernel.
struct BlockCounters {
  // Discards are among them: for a minute, a card that is being trimmed may complete nothing else.
  uint64_t completed_writes = 0;
  uint64_t busy_ms = 0;  // time with requests in flight
  uint64_t requests_in_flight = 0;
  uint64_t completed_reads = 0;
  uint64_t discard_ms = 0;  // the sum of the times that discards have taken
  uint64_t written_bytes = 0;
};

// Returns the file in sysfs for the device of the file system that has `path`; empty if that has no
// device, as tmpfs and NFS.
std::string block_counters_file(const std::string& path);

// Returns the directories in sysfs of the whole disks below a file or a block device.
std::set<std::string> disks_of(const std::string& path);

// Returns true if the two paths have a disk in common, also through partitions, LVM or encryption.
bool share_a_disk(const std::string& first, const std::string& second);

// Returns nothing if `file` is empty or the device is gone.
std::optional<BlockCounters> read_block_counters(const std::string& file);

}  // namespace es::os
