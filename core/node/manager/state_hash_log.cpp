#include "core/node/manager/state_hash_log.h"

#include <algorithm>

namespace es::node {

void StateHashLog::record(const state::Tables& tables, bool restored) {
  if (restored) hashes_.clear();
  if (hashes_.size() == kMaxStateHashes) hashes_.pop_front();
  hashes_.emplace_back(tables.index(), tables.state_hash());
}

StateHashLog::Comparison StateHashLog::compare(uint64_t index, uint64_t state_hash) const {
  if (hashes_.empty() || index < hashes_.front().first) return Comparison::kUnknown;
  if (index > hashes_.back().first) return Comparison::kNotYet;
  const auto at = std::lower_bound(hashes_.begin(), hashes_.end(), std::pair{index, uint64_t{0}});
  // If this manager changed nothing at this index, its state hash differs, too.
  return *at == std::pair{index, state_hash} ? Comparison::kEqual : Comparison::kDiffers;
}

}  // namespace es::node
