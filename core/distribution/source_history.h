#pragma once
// SourceHistory: what one download has learned about its sources. It ends with the download, so no
// node is avoided for ever.

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/wire/image_exchange.h"

namespace es::distribution {

class SourceHistory {
 public:
  // Of each kind; the oldest or slowest entry gives way. A search lists them all.
  static constexpr size_t kMaxNodes = 8;

  // The node cannot be reached, or lacks the image.
  void record_failure(NodeId node);
  void forget_failures() { failed_.clear(); }
  // The node was the only source of wrong data, and had not received it from another node.
  void record_corruption(NodeId node);
  void record_slow(NodeId node, uint64_t bytes_per_second);
  // Of the nodes that were slow; 0 if there is none.
  uint64_t best_bytes_per_second() const { return slow_.empty() ? 0 : slow_.back().first; }
  // From now on, no node is a source that passes on the data of another.
  void require_root() { needs_root_ = true; }

  // Sets `excluded`, `slow` and `needs_root`.
  void describe(wire::ImageSearch& search) const;

 private:
  std::vector<NodeId> failed_;
  std::vector<NodeId> corrupt_;
  std::vector<std::pair<uint64_t, NodeId>> slow_;  // by ascending rate
  bool needs_root_ = false;
};

}  // namespace es::distribution
