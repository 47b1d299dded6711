#pragma once
// ForgottenNodes: the nodes that were last removed from the cluster. Gossip ignores their messages
// and the rumours about them.

#include <cstddef>
#include <deque>
#include <set>

#include "core/base/id.h"

namespace es::gossip {

// Removed nodes whose messages are ignored; above this, the oldest is dropped. Must be above
// kMaxRemovedNodes (core/model/removed_nodes.h).
constexpr size_t kMaxForgotten = 4'096;

class ForgottenNodes {
 public:
  // At capacity, drops the oldest.
  void insert(NodeId node) {
    if (!nodes_.insert(node).second) return;
    order_.push_back(node);
    if (order_.size() <= kMaxForgotten) return;
    nodes_.erase(order_.front());
    order_.pop_front();
  }
  void erase(NodeId node) {
    if (nodes_.erase(node) > 0) std::erase(order_, node);
  }
  bool contains(NodeId node) const { return nodes_.contains(node); }

 private:
  std::set<NodeId> nodes_;
  std::deque<NodeId> order_;
};

}  // namespace es::gossip
