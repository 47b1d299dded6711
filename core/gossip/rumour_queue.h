#pragma once
// RumourQueue: rumours to send. Each one is sent a limited number of times (SWIM §4.1: λ log n is
// enough to reach all nodes with high probability). Rumours that were sent least often come first.
// A rumour replaces those about the same member that it supersedes.

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "core/base/id.h"
#include "core/gossip/message.h"

namespace es::gossip {

class RumourQueue {
 public:
  // Bounds memory, and the sorting for each datagram. Table exchanges repair what is dropped.
  static constexpr size_t kMaxRumours = 1'024;

  // At capacity, drops the rumour that was sent most often.
  void push(Rumour rumour);
  void forget(NodeId node);
  void clear() { entries_.clear(); }

  // Returns rumours for one datagram, at most `budget_bytes` in total. Drops each rumour after it
  // was returned λ⌈log2(n+1)⌉ times.
  std::vector<Rumour> take(size_t budget_bytes, size_t live_members);

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }

  // How often each rumour is sent: λ⌈log2(n+1)⌉.
  static size_t retransmit_limit(size_t live_members);

 private:
  // Each reporter of a suspicion counts separately (Lifeguard §IV-B), so there can be several
  // rumours about one member.
  using Key = std::pair<NodeId, NodeId>;  // member, reporter
  struct Entry {
    Rumour rumour;
    size_t bytes = 0;
    size_t transmits = 0;
  };

  std::map<Key, Entry> entries_;
};

}  // namespace es::gossip
