#pragma once
// UpgradeController: runs the roll-out of a new program (core/orchestrator/upgrade.h) in the
// leader's batches, and logs its steps.

#include "core/node/leader/completion.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::node {

class UpgradeController {
 public:
  // A node or the cluster has changed in the tables, or the state of a node has.
  void mark_dirty(const Cluster& cluster) { is_dirty_ = cluster.upgrade.order.id != 0; }
  bool has_work(Instant now) const { return is_dirty_ || now >= retry_at_; }
  Instant next_deadline() const { return retry_at_; }

  void process(Instant now, state::Draft& draft, const state::Liveness& liveness, NodeId leader,
               Completions& completions);

 private:
  bool is_dirty_ = false;
  Instant retry_at_ = kNever;
};

}  // namespace es::node
