#pragma once
// WriteQueue: passes the writes of a node to its store, in order and a few at a time. While the
// disk is busy, new writes wait and are merged into larger batches. So the store never gets more
// than it can take, and a slow SD card costs time but no writes (backpressure).
//
// If too much is waiting, is_full() returns true. Then the leader creates no new batch, and a
// follower drops appended entries, which the leader will send again. Writes that are already in the
// queue are never refused.
//
// The store may refuse a write because it has no room (Errc::kLimit: nothing was written). The
// queue then sends this write and all later ones again, in order, a moment later. If the store
// refuses again while writes wait, it gets one at a time until none are waiting; given two, it
// would accept only one of them each time. Any other error is final for the store: Raft is informed
// and writes nothing more, and the node's records are written when the disk works again.

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/node/step.h"

namespace es::node {

// While one write is on its way to the medium, the next one is ready, so the store never waits for
// the loop. If the store's queue cannot take both at once, the next one waits here.
constexpr size_t kMaxWritesInFlight = 2;
constexpr size_t kMaxWriteBytesInFlight = 8u << 20;
// Batches are merged up to this size, so that one transaction stays small.
constexpr size_t kMaxMergedWriteBytes = 1u << 20;
// The queue is full above either limit. It still accepts writes that the node has already promised
// (its votes, one batch of its leader, one message of a leader, the records of its tasks).
constexpr size_t kMaxWaitingWrites = 256;
constexpr size_t kMaxWaitingWriteBytes = 4u << 20;
// Delay before a write that the store refused is sent again, in which its queue can drain. Must
// stay far below kDiskTimeout.
constexpr Duration kWriteRetryDelay = milliseconds(50);

// If a write waits and the device completes nothing for this long, a leader transfers leadership.
// Otherwise, it would keep leading but start nothing new, because the other managers commit without
// it. Healthy cards sometimes stall for a second or two.
constexpr Duration kDiskTimeout = seconds(4);

struct WriteCounters {
  uint64_t retried = 0;    // writes that the store refused because it had no room
  uint64_t held_back = 0;  // messages dropped because too much was waiting
};

class WriteQueue {
 public:
  // Results of the store, in the order of the writes. `raft_batches` are durable, or failed with
  // `status`.
  struct Completion {
    std::vector<uint64_t> raft_batches;
    Status status;
  };

  // `raft_batch`: Raft's number for this batch; 0: Raft does not wait for it.
  void add(ports::Batch batch, uint64_t raft_batch = 0);
  // The replica that waited is gone. Its writes continue, but their results are not reported.
  void forget_raft();
  // The store works again. Deferred writes go first.
  void resume();
  bool is_suspended() const { return suspended_; }
  // Returns true if a new, empty log is deferred until the store works again. The old log on the
  // disk is not valid then.
  bool has_deferred_reset() const { return suspended_ && deferred_.reset_log; }
  // Returns that new log as the disk will return it. Pre: has_deferred_reset().
  ports::Loaded deferred_log() const;
  // Gives waiting writes to the store, as far as its limits allow.
  void advance(Step& step);
  // The store has finished the write `id`. Unknown numbers are ignored.
  std::vector<Completion> done(Instant now, uint64_t id, const Status& status);

  Instant next_deadline() const { return waiting_.empty() ? kNever : retry_at_; }
  // Returns true if the latest write of this record is not durable yet.
  bool holds_record(const std::string& name) const;
  // Returns true if a snapshot is not durable yet. Its owner creates no other one until then.
  bool holds_snapshot() const;
  // Time since the oldest write in flight was given to the store, or since the timely completion of
  // the one before it; 0 if there is none.
  Duration oldest_write_age(Instant now) const {
    return in_flight_.empty() ? Duration{} : now - in_flight_.front().submitted_at;
  }
  // When oldest_write_age() reaches `timeout`; kNever if no write is in flight.
  Instant overdue_at(Duration timeout) const {
    return in_flight_.empty() ? kNever : in_flight_.front().submitted_at + timeout;
  }
  bool is_full() const {
    return waiting_.size() >= kMaxWaitingWrites || waiting_bytes_ >= kMaxWaitingWriteBytes;
  }
  void held_back() { ++counters_.held_back; }
  size_t waiting() const { return waiting_.size(); }
  size_t waiting_bytes() const { return waiting_bytes_; }
  const WriteCounters& counters() const { return counters_; }

 private:
  struct Write {
    ports::Batch batch;
    std::vector<uint64_t> raft_batches;
    size_t bytes = 0;
    uint64_t id = 0;  // 0: not given to the store
    Instant submitted_at;
    std::optional<Status> result;
  };

  static bool can_merge(const Write& last, const ports::Batch& next, size_t next_bytes);
  bool fits_in_flight(const Write& next) const;
  void retry(Instant now);
  void suspend();
  void defer(ports::Batch& batch);

  std::deque<Write> waiting_;
  size_t waiting_bytes_ = 0;
  std::deque<Write> in_flight_;  // copies, kept until the store has finished them
  bool suspended_ = false;
  // Records, and possibly a reset with its hard state; at most one value per name
  ports::Batch deferred_;
  uint64_t last_id_ = 0;
  Instant retry_at_ = kNever;
  uint64_t refusals_ = 0;  // since the queue was last empty
  WriteCounters counters_;
};

}  // namespace es::node
