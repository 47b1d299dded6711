#pragma once
// Geometry: the sizes in which the store writes. They can differ from one start to the next.

#include <algorithm>
#include <cstdint>

namespace es::store {

constexpr bool is_valid_alignment(int64_t bytes) {
  return bytes == 512 || bytes == 4096 || bytes == 16384;
}

struct Geometry {
  // What an interrupted write may destroy on the medium; see is_valid_alignment(). Each commit
  // writes a multiple of it.
  uint32_t alignment_bytes = 4096;
  // A checkpoint is due when the log is full, or when the dirty pages take this much memory. Larger
  // values mean fewer checkpoints and less wear, but a longer recovery and more memory.
  // max_log_bytes must be a multiple of CommitLog::kMinBytes.
  uint64_t max_log_bytes = 4 << 20;
  uint64_t max_dirty_bytes = 256 << 10;

  uint32_t page_bytes() const { return std::max<uint32_t>(alignment_bytes, 4096); }
};

}  // namespace es::store
