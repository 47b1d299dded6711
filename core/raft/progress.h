#pragma once
// What a leader knows about a peer, and the window that limits the data in flight to this peer.
//
//   kProbe      the last matching index is unknown: send one append at a time until a reply
//               reveals it
//   kReplicate  the index is known: send appends without waiting for replies (thesis §10.2.1),
//               within the window
//   kSnapshot   the log no longer has the entries that the peer needs: send a snapshot, chunk by
//               chunk

#include <cstddef>
#include <cstdint>
#include <deque>

#include "core/raft/snapshot_transfer.h"
#include "core/raft/types.h"

namespace es::raft {

// Appends that were sent but not acknowledged, oldest first.
class Inflight {
 public:
  Inflight(size_t max_count, size_t max_bytes) : max_count_(max_count), max_bytes_(max_bytes) {}

  bool full() const { return sent_.size() >= max_count_ || bytes_ >= max_bytes_; }
  size_t count() const { return sent_.size(); }
  // Pre: !full(), and last_index is above all earlier ones.
  void add(Index last_index, size_t bytes);
  // Acknowledges `index` and everything before it.
  void acknowledge(Index index);
  void clear();

 private:
  struct Sent {
    Index last_index;
    size_t bytes;
  };
  size_t max_count_;
  size_t max_bytes_;
  size_t bytes_ = 0;
  std::deque<Sent> sent_;
};

enum class ProgressState : uint8_t { kProbe, kReplicate, kSnapshot };

struct Progress {
  Index match = 0;        // highest index known to be durable on the peer; match < next
  Index next = 1;         // the first entry of the next append
  Index sent_commit = 0;  // the highest commit index sent to the peer
  ProgressState state = ProgressState::kProbe;
  bool probe_sent = false;  // kProbe: waits for the reply, or for the next heartbeat reply
  size_t probe_bytes = 0;   // of the entries in the last probe
  // The peer replied since the last quorum check, or was added since then.
  bool recent_active = false;
  bool has_replied = false;  // in this term, and since the last quiescence
  bool may_quiesce = false;  // from its last heartbeat reply
  uint64_t read_round = 0;   // the newest round of reads that the peer confirmed
  Inflight inflight;

  int64_t last_reply_tick = 0;  // of the last reply
  int64_t asked_tick = -1;      // of the last heartbeat that checked acknowledged entries
  Index reported_lost = 0;      // the last lost entry that was reported to the owner

  SnapshotTransfer transfer;  // kSnapshot
  // The part of a snapshot that the peer says it has, from any transfer.
  Index partial_index = 0;
  uint64_t partial_bytes = 0;

  Progress(Index next_index, size_t max_inflight, size_t max_inflight_bytes)
      : next(next_index), inflight(max_inflight, max_inflight_bytes) {}

  // Whether no more entries may be sent until a reply arrives.
  bool paused() const;
  void become_probe();
  void become_replicate();
  // Continues after the part of this snapshot that the peer says it has.
  void become_snapshot(std::shared_ptr<const Snapshot> snapshot, uint64_t max_chunk_bytes);
  // One append with `count` entries of `bytes` in total was sent.
  void sent(size_t count, size_t bytes);
  // The peer acknowledged `index`. Returns true if that raises `match`.
  bool acknowledged(Index index);
  // The peer rejected an append after `prev`. The logs agree at most up to `agree`. Returns false
  // for a stale reply.
  bool rejected(Index prev, Index agree);
  // The peer lost entries that it had acknowledged. It can still have the entries up to `last`, but
  // they may differ from the acknowledged ones.
  void forget(Index last);
};

}  // namespace es::raft
