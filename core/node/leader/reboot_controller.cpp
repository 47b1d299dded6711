#include "core/node/leader/reboot_controller.h"

#include "core/orchestrator/reboot.h"

namespace es::node {

namespace {

// A check writes nothing unless the phase changes.
constexpr Duration kRebootCheckInterval = seconds(1);

}  // namespace

void RebootController::observe(Step& step) {
  const RollingReboot& reboot = replica_.tables().cluster()->reboot;
  if (reboot == committed_) return;
  const bool was_running = std::exchange(committed_, reboot).is_running();
  changed_at_ = step.now;
  next_check_ = reboot.is_running() ? step.now + kRebootCheckInterval : kNever;
  if (reboot.phase == RebootPhase::kRebooting)
    step.log("leader").info("rebooting a node",
                            {{"node", reboot.rebooting_node()}, {"reason", "node reboot"}});
  if (reboot.phase == RebootPhase::kStopped && was_running)
    step.log("leader").warn("rolling reboot stopped", {{"reason", reboot.error}});
}

// A manager with a session does not help the quorum while it is a learner, or cannot write its log.
// The target is exempt, because a reboot may be its cure.
state::Liveness RebootController::dependable_nodes(Instant now, NodeId target) const {
  state::Liveness states;
  states.set(target, liveness_.states().of(target));
  for (const NodeId id : replica_.tables().managers()) {
    const std::optional<ManagerInfo>& manager = replica_.tables().node(id)->manager;
    if (manager && raft::is_voter(replica_.raft().config(), manager->raft_id) &&
        roles_.is_active(now, manager->raft_id) && !liveness_.info_of(id).has_disk_error)
      states.set(id, liveness_.states().of(id));
  }
  return states;
}

void RebootController::process(Step& step, state::Draft& draft) {
  if (step.now < next_check_) return;
  next_check_ = step.now + kRebootCheckInterval;
  const RebootTarget target = committed_.targets.front();
  const state::Liveness states = dependable_nodes(step.now, target.node);
  RollingReboot next = orchestrator::advanced_reboot(draft, states, step.now - changed_at_);
  if (next != committed_) {
    Cluster cluster = *draft.cluster();
    cluster.reboot = std::move(next);
    return draft.put(std::move(cluster));
  }
  // The phase is committed, so each later leader knows why the node is down.
  const auto node = draft.node(target.node);
  if (committed_.phase == RebootPhase::kRebooting &&
      orchestrator::check_may_reboot(draft, states, *node).ok())
    step.send(node->id, node->address, RebootOrder{committed_.id, target.boot_id});
}

}  // namespace es::node
