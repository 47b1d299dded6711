#pragma once
// RebootController: runs a rolling reboot (core/orchestrator/reboot.h) in the leader's batches, and
// sends the order to the node whose turn it is. A new leader begins the timeout of a phase again.

#include "core/node/leader/node_liveness.h"
#include "core/node/leader/role_manager.h"

namespace es::node {

class RebootController {
 public:
  // All three outlive this object.
  RebootController(const Replica& replica, const NodeLiveness& liveness, const RoleManager& roles)
      : replica_(replica), liveness_(liveness), roles_(roles) {}

  // kNever unless a reboot is running.
  Instant next_deadline() const { return next_check_; }
  // Call it in each step, so that it notices a reboot in the tables.
  void observe(Step& step);
  void process(Step& step, state::Draft& draft);

 private:
  state::Liveness dependable_nodes(Instant now, NodeId target) const;

  const Replica& replica_;
  const NodeLiveness& liveness_;
  const RoleManager& roles_;
  RollingReboot committed_;
  Instant changed_at_;  // of `committed_`
  Instant next_check_ = kNever;
};

}  // namespace es::node
