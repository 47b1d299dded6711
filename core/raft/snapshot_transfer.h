#pragma once
// SnapshotTransfer: sends a snapshot to a peer, one chunk at a time. It keeps the snapshot even if
// the leader compacts its log meanwhile. It continues at any offset that the peer reports, which
// may be lower after a restart of the peer.

#include <cstdint>
#include <memory>

#include "core/raft/round_trip.h"
#include "core/raft/types.h"

namespace es::raft {

class SnapshotTransfer {
 public:
  // Starts a transfer. The peer already has the first `arrived_bytes`.
  void start(std::shared_ptr<const Snapshot> snapshot, uint64_t arrived_bytes,
             uint64_t max_chunk_bytes);
  // Releases the snapshot, but keeps the measurements of the link.
  void end() { snapshot_.reset(); }

  const std::shared_ptr<const Snapshot>& snapshot() const { return snapshot_; }
  Index index() const { return snapshot_ ? snapshot_->meta.index : 0; }
  uint64_t size_bytes() const { return snapshot_->data.size(); }

  // The chunk to send next. The caller sends it at once.
  struct Chunk {
    uint64_t offset_bytes;
    uint64_t count_bytes;
    bool done;
  };
  Chunk next_chunk(int64_t now_ticks);
  // The peer has `arrived_bytes`. Returns true if that covers the current chunk, so that the next
  // one can be sent. Fewer bytes may come from a stale reply; a timeout decides then.
  // Pre: arrived_bytes <= size_bytes().
  bool acknowledge(uint64_t arrived_bytes, int64_t now_ticks);
  // The current chunk timed out, or its connection broke.
  bool is_overdue(int64_t now_ticks) const;
  // Continues at `arrived_bytes`, with smaller chunks and longer timeouts.
  void resume(uint64_t arrived_bytes);
  void connection_lost() { connection_lost_ = true; }
  // The peer has acknowledged earlier entries, so the timer starts anew (RFC 6298 §5.3). A peer drops
  // chunks while its disk stalls, and must not wait as long again afterwards.
  void restart_timer(int64_t now_ticks) {
    sent_tick_ = now_ticks;
    round_trip_.end_back_off();
  }
  int64_t sent_tick() const { return sent_tick_; }

 private:
  uint64_t smallest_chunk_bytes() const;

  std::shared_ptr<const Snapshot> snapshot_;
  uint64_t max_chunk_bytes_ = 0;
  uint64_t chunk_bytes_ = 0;
  uint64_t offset_bytes_ = 0;  // start of the current chunk
  uint64_t end_bytes_ = 0;     // end of the current chunk
  int64_t sent_tick_ = 0;
  int64_t first_sent_tick_ = 0;  // when a chunk at this offset was first sent
  bool sent_again_ = false;
  bool connection_lost_ = false;
  RoundTrip round_trip_;
};

}  // namespace es::raft
