#include "core/orchestrator/reboot.h"

#include <algorithm>

#include "core/orchestrator/upgrade.h"

namespace es::orchestrator {

namespace {

// In this time, a node that is back has reported its tasks, and has got those that waited for it.
constexpr Duration kRebootSettleTime = seconds(10);

// The tasks of jobs do not count, because their desired state is kComplete.
uint32_t count_missing_tasks(const state::Draft& draft) {
  return static_cast<uint32_t>(std::ranges::count_if(draft.tasks(), [](const auto& task) {
    return task->desired_state <= TaskState::kRunning && !is_serving(task->status);
  }));
}

// Tasks without data have moved away, so none may show that the new kernel lacks its modules. The
// nodes that remain still have their old kernel.
bool lacks_networks_of_next_target(const state::Draft& draft, const RollingReboot& reboot,
                                   const Node& node) {
  const auto next = reboot.targets.size() > 1 ? draft.node(reboot.targets[1].node) : nullptr;
  return next && next->description.overlay_networks && !node.description.overlay_networks;
}

RollingReboot with_phase(RollingReboot reboot, RebootPhase phase) {
  reboot.phase = phase;
  return reboot;
}

RollingReboot stopped_by(RollingReboot reboot, std::string error) {
  reboot.error = std::move(error);
  return with_phase(std::move(reboot), RebootPhase::kStopped);
}

RollingReboot with_next_target(RollingReboot reboot) {
  reboot.targets.erase(reboot.targets.begin());
  reboot.phase = reboot.targets.empty() ? RebootPhase::kCompleted : RebootPhase::kWaiting;
  return reboot;
}

}  // namespace

Status check_may_reboot(const state::Draft& draft, const state::Liveness& liveness,
                        const Node& node) {
  const std::string& name = node.description.hostname;
  if (liveness.of(node.id) != NodeState::kReady)
    return precondition(name + " is not ready; see `edgeswarm status`");
  if (node.description.boot.id == 0)
    return precondition(name + " cannot tell one boot from the next; run `sudo reboot` on it");
  if (node.manager && draft.cluster()->spec.auto_lock)
    return precondition("a reboot would lock the manager " + name +
                        "; run `edgeswarm swarm update --autolock=false` first");
  for (const auto& one : draft.nodes()) {
    const bool is_needed = one->id == node.id || (one->manager && node.manager);
    if (is_needed && one->description.upgrade.state == UpgradeState::kRunning)
      return precondition(one->description.hostname +
                          " tries a new program or system; wait until it has finished");
  }
  if (!may_restart(draft, liveness, node))
    return precondition("the cluster would lose its quorum while " + name +
                        " reboots; start or replace the managers that are not ready");
  return {};
}

Status start_reboot(const RebootNodes& command, state::Draft& draft,
                    const CommandContext& context) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  if (command.nodes.empty()) return invalid("name the nodes to reboot");
  Cluster cluster = *draft.cluster();
  if (cluster.reboot.is_running())
    return precondition("another `node reboot` is not complete yet; see `edgeswarm status`");
  if (cluster.upgrade.state == UpgradeState::kRunning)
    return precondition("an upgrade is not complete yet; see `edgeswarm status`");
  if (cluster.is_restoring)
    return precondition("the restore is not complete yet; see `edgeswarm status`");
  std::vector<RebootTarget> targets;
  for (const NodeId id : command.nodes) {
    const auto node = draft.node(id);
    if (!node) return not_found("node " + id.to_string() + " not found");
    if (std::ranges::count(targets, id, &RebootTarget::node) > 0) continue;
    ES_CHECK(check_may_reboot(draft, context.liveness, *node));
    targets.push_back({id, node->description.boot.id});
  }
  cluster.reboot = {context.prng.next() | 1, std::move(targets), RebootPhase::kWaiting};
  draft.put(std::move(cluster));
  return {};
}

RollingReboot advanced_reboot(const state::Draft& draft, const state::Liveness& liveness,
                              Duration elapsed) {
  RollingReboot reboot = draft.cluster()->reboot;
  const RebootTarget target = reboot.targets.front();
  const auto node = draft.node(target.node);
  if (!node) return stopped_by(reboot, "the node whose turn it was has been removed");
  const auto waits = [&](const std::string& reason) {
    return elapsed < kRebootTimeout ? reboot : stopped_by(reboot, reason);
  };

  if (reboot.phase == RebootPhase::kWaiting) {
    const Status allowed = check_may_reboot(draft, liveness, *node);
    if (!allowed.ok()) return waits(allowed.error().message);
    reboot.missing_tasks = count_missing_tasks(draft);
    return with_phase(reboot, RebootPhase::kRebooting);
  }
  const std::string& name = node->description.hostname;
  const BootReport& boot = node->description.boot;
  if (boot.failed_reboot == reboot.id)
    return stopped_by(reboot, name + " cannot reboot: " + boot.error);
  if (liveness.of(node->id) != NodeState::kReady) return waits(name + " has not returned in time");
  if (boot.id == target.boot_id) return waits(name + " has not rebooted in time");
  if (reboot.phase == RebootPhase::kRebooting) return with_phase(reboot, RebootPhase::kStarting);
  if (lacks_networks_of_next_target(draft, reboot, *node))
    return stopped_by(reboot, name + " is back, but its kernel has no overlay networks");
  if (elapsed < kRebootSettleTime || count_missing_tasks(draft) > reboot.missing_tasks)
    return waits(name + " is back, but not all tasks run; `edgeswarm status` names them");
  return with_next_target(reboot);
}

}  // namespace es::orchestrator
