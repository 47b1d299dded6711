#pragma once
// WriteQueue: passes the writes of a node to its store, in order and a few at a time. While the
// disk is busy, new writes wait and are joined into larger batches. So the store never gets more
// than it can take, and a slow SD card costs time but no writes.
//
// If too much is waiting, is_full() returns true. Then the leader creates no new batch, and a
// follower drops appended entries, which the leader will send again. Writes that are already in the
// queue are never refused.
//
// The store may refuse a write because it has no room (Errc::kLimit: nothing was written). The
// queue then sends this write and all later ones again, in order, a moment later. If the store
// refuses again while writes wait, it gets one at a time until none are waiting; given two, it
// would accept only one of them each time. Any other error is final for the store: raft is informed
// and writes nothing more, and the node's records (facts) are written when the disk works again.

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/node/step.h"

namespace es::node {

// While one write is on its way to the medium, the next one is ready, so the store never waits for
// the loop. If the store's queue cannot take both at once, the next one waits here.
constexpr size_t kWritesUnderWay = 2;
constexpr size_t kWriteBytesUnderWay = 8u << 20;
// Batches are joined up to this size, so that one transaction stays small.
constexpr size_t kJoinedWriteBytes = 1u << 20;
// The queue is full above either limit. It still accepts writes that the node has already promised
// (its votes, one batch of its leader, one message of a leader, the records of its tasks).
constexpr size_t kMaxWaitingWrites = 256;
constexpr size_t kMaxWaitingWriteBytes = 4u << 20;
constexpr Duration kWriteRetry = milliseconds(50);

// After this time without an answer from its disk, a leader hands over. Otherwise, it would keep
// leading but start nothing new, because the other managers commit without it. Healthy cards
// sometimes stall for a second or two; one whose syncs take five is of no use.
constexpr Duration kDiskPatience = seconds(4);

struct WriteCounters {
  uint64_t retried = 0;    // writes that the store refused because it had no room
  uint64_t held_back = 0;  // messages dropped because too much was waiting
};

class WriteQueue {
 public:
  // Answers of the store, in the order of the writes. `raft_batches` are durable, or failed with
  // `status`.
  struct Done {
    std::vector<uint64_t> raft_batches;
    Status status;
  };

  // `raft_batch`: raft's number for this batch; 0: raft does not wait for it.
  void add(ports::Batch batch, uint64_t raft_batch = 0);
  // The replica that waited is gone. Its writes continue, but their results are not reported.
  void forget_raft();
  // The store works again. Owed writes go first.
  void resume();
  bool is_suspended() const { return suspended_; }
  // Returns true if a new, empty log is owed. The old log on the disk is not valid then.
  bool owes_reset() const { return suspended_ && owed_.reset_log; }
  // Returns that new log as the disk will return it. Pre: owes_reset().
  ports::Loaded owed_log() const;
  // Gives waiting writes to the store, as far as its limits allow.
  void advance(Step& step);
  // The store has answered the write `id`. Unknown numbers are ignored.
  std::vector<Done> done(Instant now, uint64_t id, const Status& status);

  Instant next_deadline() const { return waiting_.empty() ? kNever : retry_at_; }
  // Returns true if the latest write of this record is not durable yet.
  bool holds_fact(const std::string& name) const;
  // Returns true if a snapshot is not durable yet. Its owner creates no other one until then.
  bool holds_snapshot() const;
  // Time since the oldest unanswered write was given to the store, or since the timely answer to the
  // one before it; 0 if there is none.
  Duration unanswered(Instant now) const {
    return under_way_.empty() ? Duration{} : now - under_way_.front().handed_over;
  }
  // When unanswered() reaches `patience`.
  Instant overdue_at(Duration patience) const {
    return under_way_.empty() ? kNever : under_way_.front().handed_over + patience;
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
    Instant handed_over;
    std::optional<Status> answer;
  };

  static bool joins(const Write& last, const ports::Batch& next, size_t next_bytes);
  bool fits_under_way(const Write& next) const;
  void retry(Instant now);
  void suspend();
  void owe(ports::Batch& batch);

  std::deque<Write> waiting_;
  size_t waiting_bytes_ = 0;
  std::deque<Write> under_way_;  // copies, kept until the store has answered
  bool suspended_ = false;
  // Facts, and possibly a reset with its hard state; at most one value per name
  ports::Batch owed_;
  uint64_t last_id_ = 0;
  Instant retry_at_ = kNever;
  uint64_t refusals_ = 0;  // since the queue was last empty
  WriteCounters counters_;
};

}  // namespace es::node
