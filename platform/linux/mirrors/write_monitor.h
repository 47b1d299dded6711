#pragma once
// WriteMonitor: learns from the tracepoint block:block_rq_complete which blocks of one partition are
// written, by whatever means (docs/internals/design/volumes.md#tracking). A thread of its own
// empties the kernel's rings.

#include <bitset>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/mirrors/blocks.h"
#include "platform/linux/os/socket_pair.h"

namespace es::mirrors {

class WriteMonitor {
 public:
  // Errors: kUnsupported or kIo, with the reason for a user.
  static Result<std::unique_ptr<WriteMonitor>> open(uint64_t device);
  ~WriteMonitor();

  // Takes in all writes that have completed. Returns the epoch, which is never 0, and changes whenever
  // writes may have been missed.
  uint64_t drain();
  // Begins a new epoch.
  void forget_writes();
  // Returns the written parts of a range of the partition, in bytes; they may overlap.
  std::vector<Extent> written(Extent range) const;

  // A write is forgotten when a round that has begun `delay` after it has ended, and its pass has
  // succeeded. Until then, the page cache may still hide a write with O_DIRECT.
  void begin_round(Duration delay);
  void end_round();
  void end_pass(bool has_succeeded);

 private:
  static constexpr size_t kGroupBlocks = 4'096;
  using BlockSet = std::map<uint64_t, std::bitset<kGroupBlocks>>;  // by group
  struct Ring {
    os::FileHandle event;
    void* memory = nullptr;
    uint64_t event_count = 0;  // that were taken in, or are known to be lost
  };

  WriteMonitor() = default;
  Status open_rings(uint64_t id, uint32_t disk);
  void run();
  void drain_counted_events(Ring& ring);
  void drain_ring(Ring& ring);
  void add(uint64_t sector, uint32_t count);
  void move_blocks(BlockSet& from, BlockSet& to);
  void lose_track();

  std::vector<Ring> rings_;   // one for each processor
  size_t mapped_bytes_ = 0;   // of each
  size_t sector_offset_ = 0;  // in an event
  size_t count_offset_ = 0;
  Extent sectors_;  // of the partition, on its disk
  mutable std::mutex mutex_;
  uint64_t epoch_ = 1;
  BlockSet current_;  // written since `sealed_at_`
  BlockSet sealed_;   // shortly before that
  Instant sealed_at_;
  BlockSet earlier_;      // long enough before this round began
  BlockSet uncommitted_;  // seen by the rounds of this pass
  os::SocketPair stop_;
  loop::Jobs thread_{[](const std::function<void()>&) {}, 1};
};

}  // namespace es::mirrors
