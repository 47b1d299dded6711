#pragma once
// Succession: lets a spare take the place of its namesake, once that has been down for as long as a
// manager may be (docs/internals/design/consensus.md#node-names). It removes no node, and touches no
// volume, so a board that returns has lost nothing.

#include <map>

#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::node {

class Succession {
 public:
  // A node or the cluster has changed in the tables, or the state of a node has.
  void mark_dirty(const state::Tables& tables);
  bool has_work(Instant now) const { return is_dirty_ || now >= next_deadline_; }
  Instant next_deadline() const { return next_deadline_; }

  void process(Instant now, state::Draft& draft, const state::Liveness& liveness);

 private:
  // By the namesake, in this term: after an election, the delay begins again.
  std::map<NodeId, Instant> down_since_;
  bool is_dirty_ = false;
  Instant next_deadline_ = kNever;
};

}  // namespace es::node
