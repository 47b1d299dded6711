#pragma once
// CommitTimer: measures how long the entries of a leader take from their proposal to their commit.

#include <cstdint>
#include <deque>

#include "core/base/histogram.h"

namespace es::daemon {

class CommitTimer {
 public:
  struct LeaderLog {
    uint64_t term = 0;  // 0: this node does not lead
    uint64_t last_index = 0;
    uint64_t commit_index = 0;
  };

  // Call it at least once after each step of the node, with the time of that step. Entries that
  // are not committed when the leadership ends are not measured.
  void update(Instant now, const LeaderLog& log) {
    if (log.term != term_) {
      term_ = log.term;
      proposed_at_.clear();
      last_index_ = log.last_index;
    }
    for (; last_index_ < log.last_index; ++last_index_) proposed_at_.push_back(now);
    while (!proposed_at_.empty() && last_index_ - proposed_at_.size() < log.commit_index) {
      durations_.observe(now - proposed_at_.front());
      proposed_at_.pop_front();
    }
  }

  const Histogram& durations() const { return durations_; }

 private:
  uint64_t term_ = 0;
  uint64_t last_index_ = 0;
  // Of the entries up to last_index_ that are not committed; Raft's log limits their number.
  std::deque<Instant> proposed_at_;
  Histogram durations_;
};

}  // namespace es::daemon
