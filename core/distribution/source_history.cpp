#include "core/distribution/source_history.h"

#include <algorithm>

namespace es::distribution {

namespace {

void append_bounded(std::vector<NodeId>& nodes, NodeId node) {
  if (nodes.size() == SourceHistory::kMaxNodes) nodes.erase(nodes.begin());
  nodes.push_back(node);
}

}  // namespace

void SourceHistory::record_failure(NodeId node) { append_bounded(failed_, node); }

void SourceHistory::record_corruption(NodeId node) { append_bounded(corrupt_, node); }

void SourceHistory::record_slow(NodeId node, uint64_t bytes_per_second) {
  std::erase_if(slow_, [node](const auto& one) { return one.second == node; });
  if (slow_.size() == kMaxNodes) slow_.erase(slow_.begin());
  const auto at_least_as_fast = std::ranges::find_if(
      slow_, [bytes_per_second](const auto& one) { return one.first >= bytes_per_second; });
  slow_.emplace(at_least_as_fast, bytes_per_second, node);
}

void SourceHistory::describe(wire::ImageSearch& search) const {
  search.excluded = corrupt_;
  for (const NodeId node : failed_) search.excluded.push_back(node);
  search.slow.clear();
  for (const auto& [rate, node] : slow_) search.slow.push_back(node);
  search.needs_root = needs_root_;
}

}  // namespace es::distribution
