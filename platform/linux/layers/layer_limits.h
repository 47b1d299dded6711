#pragma once
// Bounds what a layer may take. Its compression ratio says nothing about that: an honest layer with
// the empty log of a database shrinks as much as a hostile one.

#include <cstdint>
#include <functional>

#include "core/base/result.h"

namespace es::layers {

struct LayerLimits {
  // These two stop a hostile layer; they are meant to be above any real one for a board. The holes
  // of sparse files count.
  uint64_t max_bytes = uint64_t{8} << 30;
  uint64_t max_entries = 500'000;
  uint64_t min_free_bytes = 0;  // stays free above Room::kCritical
  // Called when the disk is too full, from any thread. Returns true if it has removed something.
  std::function<bool()> reclaim_space = {};
  // A layer that takes less than this on the disk when it is unpacked gets a plain directory. To
  // mount its pack would cost up to 2.1 MB of memory for as long as a task runs.
  uint64_t min_mounted_bytes = 4 << 20;
};

// Keeps one writer from taking the last room of a disk.
class SpaceGuard {
 public:
  // `file`: any one on that disk. It and `limits` outlive the guard.
  SpaceGuard(int file, const LayerLimits& limits) : file_(file), limits_(&limits) {}

  // Call this before writing that many bytes. Errors: kLimit.
  Status will_write(uint64_t bytes);

 private:
  // Free space is checked once per this many bytes, which each check requires in addition to
  // LayerLimits::min_free_bytes.
  static constexpr uint64_t kCheckIntervalBytes = 256 << 10;

  int file_;
  const LayerLimits* limits_;
  uint64_t unchecked_bytes_ = kCheckIntervalBytes;  // written since the last check
};

// What an entry of a plain directory takes at least, because even an empty directory has a block.
constexpr uint64_t kEntryDiskBytes = 4 << 10;

}  // namespace es::layers
