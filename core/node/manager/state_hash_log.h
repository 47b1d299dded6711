#pragma once
// StateHashLog: the state hashes of a manager's tables at the last indexes. A state hash identifies
// the sequence of changes that led to the tables (compare etcd's corruption check).
//
// Raft keeps all copies equal as long as no member votes twice in a term. Two boards with the same
// identity can do that, for example after an SD card was copied and the network was cut. Then two
// leaders of the same term write different entries with the same index and term, and Raft cannot
// detect this later. Therefore, the leader announces its index and state hash, and each manager
// compares them with its own.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "core/state/tables.h"

namespace es::node {

// How many indexes can be compared. Must cover the entries that a follower applies while a
// StateHashCheck is on its way; an older check is skipped.
constexpr size_t kMaxStateHashes = 1'024;

class StateHashLog {
 public:
  enum class Comparison : uint8_t { kEqual, kDiffers, kNotYet, kUnknown };

  // Call this after each change of the tables. `restored`: they were replaced by a snapshot.
  void record(const state::Tables& tables, bool restored = false) {
    if (restored) hashes_.clear();
    if (hashes_.size() == kMaxStateHashes) hashes_.pop_front();
    hashes_.emplace_back(tables.index(), tables.state_hash());
  }
  // Compares `state_hash` with the state hash of these tables at `index`. kNotYet: the tables have
  // not reached it; kUnknown: it is not remembered.
  Comparison compare(uint64_t index, uint64_t state_hash) const {
    if (hashes_.empty() || index < hashes_.front().first) return Comparison::kUnknown;
    if (index > hashes_.back().first) return Comparison::kNotYet;
    const auto at = std::lower_bound(hashes_.begin(), hashes_.end(), std::pair{index, uint64_t{0}});
    // If this manager changed nothing at this index, its state hash differs, too.
    return *at == std::pair{index, state_hash} ? Comparison::kEqual : Comparison::kDiffers;
  }

 private:
  std::deque<std::pair<uint64_t, uint64_t>> hashes_;  // index and state hash, oldest first
};

}  // namespace es::node
