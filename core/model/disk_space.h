#pragma once
// DiskSpace: the one rule for whether a file system has room, in bytes and in inodes
// (docs/internals/design/images.md#room).

#include <algorithm>
#include <cstdint>

namespace es {

enum class Room : uint8_t {
  kEnough,
  kLow,       // `status` warns, old images and volumes go, and no backup is written
  kCritical,  // edgeswarm stores nothing more, and ends a task that fills the disk
};

// A total of 0 means that the file system has no such limit, or does not tell it.
struct DiskSpace {
  int64_t total_bytes = 0;
  int64_t available_bytes = 0;
  int64_t total_inodes = 0;
  int64_t available_inodes = 0;

  // Room is low below a tenth of the disk, but large disks do not need that much. It is critical below half of that.
  int64_t low_bytes() const { return std::min<int64_t>(total_bytes / 10, 1'000'000'000); }
  int64_t low_inodes() const { return std::min<int64_t>(total_inodes / 10, 100'000); }
  // Returns how much can be written before the room is low.
  uint64_t spare_bytes() const {
    return static_cast<uint64_t>(std::max<int64_t>(available_bytes - low_bytes(), 0));
  }

  // Returns the room after this much more is written; negative amounts are freed.
  Room room(int64_t bytes = 0, int64_t inodes = 0) const {
    const auto rate = [](int64_t left, int64_t low) {
      return low == 0 || left >= low ? Room::kEnough
             : left >= low / 2       ? Room::kLow
                                     : Room::kCritical;
    };
    return std::max(rate(available_bytes - bytes, low_bytes()),
                    rate(available_inodes - inodes, low_inodes()));
  }
  // Returns true if the inodes are scarcer than the bytes.
  bool lacks_inodes() const { return room() > DiskSpace{total_bytes, available_bytes}.room(); }
};

}  // namespace es
