#pragma once
// Tells one mounting of a disk from the next. Device, inode and path cannot: they are as before when a
// disk returns.

#include <cstdint>
#include <string>

namespace es::os {

// Returns a number that stays while the directory is on the same mount, and that no other mount has in
// this boot; 0 if that is unknown. Before Linux 6.8, the number also changes with the process and
// with the directory. It keeps no disk from being unmounted.
uint64_t mount_identity(const std::string& directory);
uint64_t mount_identity(int directory);

}  // namespace es::os
