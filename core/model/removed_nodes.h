#pragma once
// The revocation list: nodes whose certificates are no longer valid. It is Cluster::removed_nodes,
// and the copy that every node keeps (wire::Membership). The list is in the order of removal and
// has a maximum length. If it is full, the oldest entry is dropped. Then no node knows the dropped
// node any longer, and its certificate counts as that of an unknown node.

#include <algorithm>
#include <cstddef>
#include <vector>

#include "core/base/id.h"

namespace es {

// Every SessionInfo contains the list, with 18 bytes per node, so a full list adds 18 KB to each.
constexpr size_t kMaxRemovedNodes = 1'000;

// Moves a node to the end if it is already in the list.
inline void add_removed(std::vector<NodeId>& removed, NodeId node) {
  std::erase(removed, node);
  removed.push_back(node);
  if (removed.size() > kMaxRemovedNodes) {
    const auto excess = static_cast<std::ptrdiff_t>(removed.size() - kMaxRemovedNodes);
    removed.erase(removed.begin(), removed.begin() + excess);
  }
}
inline bool is_removed(const std::vector<NodeId>& removed, NodeId node) {
  return std::find(removed.begin(), removed.end(), node) != removed.end();
}

}  // namespace es
