#pragma once
// RaftDisk: the storage of one Raft node under test. It keeps Persist's promises, and nothing more.
// Writes wait in order until they complete. A crash drops the pending writes, or keeps some that
// were never reported as done. Corruption stays until it is read. A lying disk reports entries as
// durable and loses them with the power.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/raft/output.h"
#include "core/raft/raft.h"

namespace es::sim {

class RaftDisk {
 public:
  RaftDisk() = default;
  // Starts with this content on the disk.
  explicit RaftDisk(const raft::Restored& initial);

  void submit(raft::Persist batch) { waiting_.push_back(std::move(batch)); }
  bool busy() const { return !waiting_.empty(); }
  // Makes the oldest write durable and returns its id. Pre: busy().
  uint64_t complete_one();
  // Refuses all pending writes, although the first `done` of them are on the medium. Returns the id
  // of the oldest. Pre: busy().
  uint64_t fail(size_t done = 0);
  // The power fails. The first `done` pending writes are on the medium, but were never reported as
  // done.
  void crash(size_t done = 0);
  size_t waiting() const { return waiting_.size(); }

  // If true, completed writes of entries reach the medium only with the next honest write.
  void lie(bool lies) { lies_ = lies; }
  bool has_lied() const { return !unsynced_.empty(); }
  // The power fails, and all writes that the disk lied about are lost.
  void crash_as_liar();

  // Set if Raft wrote a term or a vote that goes back; empty: it did not.
  const std::string& violation() const { return violation_; }

  // Makes the entry unreadable. Returns false if the disk has no such entry.
  bool corrupt(raft::Index index);
  // Whether there is an unreadable entry that nobody has read yet.
  bool has_corruption() const { return !corrupt_.empty(); }
  // If true, the store does not know the term of the lost entries.
  void forget_lost_term(bool forgets) { forgets_lost_term_ = forgets; }
  // Returns what a starting node reads. The log ends before the first unreadable entry.
  raft::Restored read();

 private:
  void apply(const raft::Persist& batch);
  void flush_unsynced();
  void check_monotone(const raft::HardState& next);
  void erase_from(raft::Index index);

  std::deque<raft::Persist> waiting_;
  std::deque<raft::Persist> unsynced_;
  bool lies_ = false;
  bool forgets_lost_term_ = false;
  std::string violation_;
  raft::HardState hard_state_;
  raft::Snapshot snapshot_;
  std::map<raft::Index, raft::Entry> entries_;
  std::set<raft::Index> corrupt_;
};

}  // namespace es::sim
