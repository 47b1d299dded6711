#include "core/orchestrator/upgrade.h"

#include <algorithm>
#include <utility>

#include "core/model/image_reference.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMaxUpgradeNameBytes = 128;
// With fewer than three managers, any restart loses the quorum.
constexpr size_t kMinManagersForQuorum = 3;

// Only managers count: nodes accept orders from no one else.
bool can_send(const Node& manager, const UpgradeOrder& order) {
  return order.is_rollback || manager.description.upgrade.bundle == order.bundle;
}

bool has_sender(const state::Draft& draft, const UpgradeOrder& order) {
  for (const auto& one : draft.managers()) {
    if (can_send(*one, order)) return true;
  }
  return false;
}

// Prefers `current`, so that a transfer is not begun twice. Empty if no sender is ready.
NodeId choose_source(const state::Draft& draft, const state::Liveness& liveness,
                     const UpgradeOrder& order, NodeId current) {
  NodeId source;
  for (const auto& one : draft.managers()) {
    if (can_send(*one, order) && liveness.of(one->id) == NodeState::kReady &&
        (source.empty() || one->id == current))
      source = one->id;
  }
  return source;
}

// Null if the roll-out has reached all nodes that are not down. A node that is still on trial
// for an earlier order comes first, so that no other one restarts meanwhile. A leader that shuts down
// is not skipped, or a roll-out could complete although no node has tried the program.
state::Ref<Node> next_node(const state::Draft& draft, const state::Liveness& liveness,
                           const UpgradeOrder& order, NodeId leader) {
  const auto rank = [leader](const Node& node) {
    if (node.description.upgrade.state == UpgradeState::kRunning) return 0;
    return !node.manager ? 3 : node.id == leader ? 2 : 1;
  };
  state::Ref<Node> next;
  for (const auto& node : draft.nodes()) {
    const bool is_down = liveness.of(node->id) == NodeState::kDown && node->id != leader;
    if (is_upgraded(*node, order) || is_down) continue;
    if (!next || rank(*node) < rank(*next)) next = node;
  }
  return next;
}

// A manager that is down keeps its turn while the next node has to wait anyway. It may have begun a
// trial whose report has not arrived, and would count for the quorum as soon as it seems ready.
bool loses_turn(const state::Draft& draft, const state::Liveness& liveness, const Node& node,
                const UpgradeOrder& order, NodeId leader) {
  if (node.description.upgrade.order == order.id || liveness.of(node.id) != NodeState::kDown)
    return false;
  const state::Ref<Node> next = next_node(draft, liveness, order, leader);
  return !node.manager || !next || may_restart(draft, liveness, *next);
}

Upgrade advanced(Upgrade upgrade, const state::Draft& draft, const state::Liveness& liveness,
                 NodeId leader) {
  const UpgradeOrder& order = upgrade.order;
  const NodeId source = std::exchange(upgrade.source, {});
  const auto fail = [&upgrade](std::string error) {
    upgrade.state = UpgradeState::kFailed;
    upgrade.error = std::move(error);
    return upgrade;
  };
  state::Ref<Node> node = draft.node(upgrade.node);
  if (node && is_upgraded(*node, order)) upgrade.earlier.reset();
  if (!node || is_upgraded(*node, order) || loses_turn(draft, liveness, *node, order, leader))
    node = next_node(draft, liveness, order, leader);
  // After a restore from a backup, for example, the bundle of a completed roll-out is gone.
  if (upgrade.state == UpgradeState::kCompleted && !has_sender(draft, order)) node = nullptr;
  upgrade.node = node ? node->id : NodeId();
  upgrade.state = node ? UpgradeState::kRunning : UpgradeState::kCompleted;
  if (!node) return upgrade;

  const UpgradeReport& report = node->description.upgrade;
  if (report.order == order.id) {
    if (report.state != UpgradeState::kFailed) return upgrade;
    return fail("node " + node->description.hostname + ": " + report.error);
  }
  if (!has_sender(draft, order)) return fail("no manager has the bundle any more");
  if (draft.cluster()->reboot.is_running()) return upgrade;
  // A node that has lost its turn while it was down may be back, and still on trial.
  const bool is_any_on_trial =
      next_node(draft, liveness, order, leader)->description.upgrade.state ==
      UpgradeState::kRunning;
  if (!is_any_on_trial && may_restart(draft, liveness, *node))
    upgrade.source = choose_source(draft, liveness, order, source);
  return upgrade;
}

Status check_nodes_for_upgrade(const state::Draft& draft, const state::Liveness& liveness) {
  for (const auto& node : draft.nodes()) {
    if (liveness.of(node->id) != NodeState::kReady) continue;
    if (!may_restart(draft, liveness, *node))
      return precondition("the cluster would lose its quorum while " + node->description.hostname +
                          " restarts; start or replace the managers that are not ready");
  }
  return {};
}

// Returns the node whose report has stopped the roll-out; null if there is none.
state::Ref<Node> failed_node(const state::Draft& draft) {
  const Upgrade& upgrade = draft.cluster()->upgrade;
  const state::Ref<Node> node = draft.node(upgrade.node);
  if (upgrade.state != UpgradeState::kFailed || !node) return nullptr;
  return node->description.upgrade.order == upgrade.order.id ? node : nullptr;
}

// The timer of a channel repeats a roll-out until it is complete, but not for a board that comes later.
uint32_t retry_limit(const Cluster& cluster, const UpgradeReport& report) {
  if (report.is_retryable) return kMaxUpgradeRetries;
  const bool catches_up = std::ranges::any_of(cluster.channels, [&](const Channel& one) {
    return one.upgrade.is_complete && one.upgrade.bundle == cluster.upgrade.order.bundle;
  });
  return catches_up && report.fault != UpgradeFault::kBroken ? kMaxTrialInterruptions - 1 : 0;
}

}  // namespace

bool is_upgraded(const Node& node, const UpgradeOrder& order) {
  const UpgradeReport& report = node.description.upgrade;
  return report.order == order.id && report.state == UpgradeState::kCompleted;
}

bool may_restart(const state::Draft& draft, const state::Liveness& liveness, const Node& node) {
  if (liveness.of(node.id) != NodeState::kReady) return false;
  if (!node.manager) return true;
  auto managers = draft.managers();
  // What an interrupted join has left behind has never caught up with the log, and so has no vote.
  std::erase_if(managers, [&](const state::Ref<Node>& one) {
    return one->is_joining && liveness.of(one->id) == NodeState::kDown;
  });
  size_t others = 0;
  // A manager that is being demoted may leave the Raft group during the restart.
  for (const auto& one : managers)
    others += one->id != node.id && one->spec.role == NodeRole::kManager &&
              liveness.of(one->id) == NodeState::kReady;
  return managers.size() < kMinManagersForQuorum || others > managers.size() / 2;
}

Status start_upgrade(const StartUpgrade& command, state::Draft& draft,
                     const CommandContext& context) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  Cluster cluster = *draft.cluster();
  Upgrade& upgrade = cluster.upgrade;
  if (command.is_rollback) {
    if (upgrade.order.id == 0) return precondition("there is no upgrade to roll back");
    // A fix that has failed on the first node must not stand in the way.
    if (const auto earlier = std::exchange(upgrade.earlier, {});
        earlier && upgrade.state == UpgradeState::kFailed) {
      upgrade.order.bundle = earlier->bundle;
      upgrade.name = earlier->name;
      upgrade.feature_level = earlier->feature_level;
    }
    if (cluster.feature_level > upgrade.feature_level)
      return precondition(
          "the upgrade has raised the cluster's feature level, so the previous version "
          "cannot read its data; upgrade to a corrected version instead");
  } else {
    if (!is_digest(command.bundle) || command.name.size() > kMaxUpgradeNameBytes)
      return invalid("an upgrade needs the digest and the name of a bundle");
    if (command.bundle != upgrade.order.bundle && upgrade.order.id != 0 &&
        !upgrade.order.is_rollback && !upgrade.earlier)
      upgrade.earlier = EarlierUpgrade{upgrade.order.bundle, upgrade.name, upgrade.feature_level};
    if (command.bundle != upgrade.order.bundle || upgrade.order.is_rollback)
      upgrade.feature_level = cluster.feature_level;
    upgrade.order.bundle = command.bundle;
    upgrade.name = command.name;
  }
  upgrade.order.is_rollback = command.is_rollback;
  if (!has_sender(draft, upgrade.order)) return unavailable("no manager has this bundle");
  ES_CHECK(check_nodes_for_upgrade(draft, context.liveness));
  // A node whose turn it is keeps it, because the last order may be on its way.
  if (upgrade.state != UpgradeState::kRunning) upgrade.node = {};
  upgrade.order.id = context.prng.next() | 1;
  upgrade.retry_count = 0;
  upgrade.is_revoked = false;
  upgrade.is_superseded = false;
  upgrade.state = UpgradeState::kRunning;
  upgrade.source = {};
  upgrade.error.clear();
  draft.put(std::move(cluster));
  return {};
}

void advance_upgrade(state::Draft& draft, const state::Liveness& liveness, NodeId leader) {
  const auto before = draft.cluster();
  if (before->upgrade.order.id == 0 || before->upgrade.state == UpgradeState::kFailed) return;
  if (before->upgrade.is_revoked) return;
  Upgrade upgrade = advanced(before->upgrade, draft, liveness, leader);
  if (upgrade == before->upgrade) return;
  Cluster cluster = *before;
  cluster.upgrade = std::move(upgrade);
  draft.put(std::move(cluster));
}

void note_upgraded(state::Draft& draft, const Node& before) {
  const Upgrade& upgrade = draft.cluster()->upgrade;
  if (upgrade.node != before.id || upgrade.feature_level <= before.feature_level) return;
  Cluster cluster = *draft.cluster();
  cluster.upgrade.feature_level = before.feature_level;
  draft.put(std::move(cluster));
}

// After a failure, the level is free again when the operator has upgraded or removed each node that
// lacks it: one may have failed in an earlier roll-out. A rollback can always be repeated.
bool holds_feature_level(const state::Draft& draft, uint32_t level) {
  const auto cluster = draft.cluster();
  if (cluster->upgrade.state != UpgradeState::kFailed)
    return cluster->upgrade.state == UpgradeState::kRunning;
  return cluster->upgrade.order.is_rollback ||
         std::ranges::any_of(draft.nodes(),
                             [&](const auto& one) { return one->feature_level < level; });
}

UpgradeFault upgrade_fault(const state::Draft& draft) {
  const auto node = failed_node(draft);
  return node ? node->description.upgrade.fault : UpgradeFault::kNotTried;
}

std::optional<Duration> upgrade_retry_backoff(const state::Draft& draft) {
  const auto cluster = draft.cluster();
  const auto node = failed_node(draft);
  if (!node || cluster->upgrade.is_superseded || cluster->upgrade.is_revoked) return std::nullopt;
  const uint32_t count = cluster->upgrade.retry_count;
  if (count >= retry_limit(*cluster, node->description.upgrade)) return std::nullopt;
  return channel_retry_backoff(count);
}

void retry_upgrade(state::Draft& draft) {
  Cluster cluster = *draft.cluster();
  ++cluster.upgrade.retry_count;
  cluster.upgrade.order.id += 2;  // it stays odd, and so is never 0
  cluster.upgrade.state = UpgradeState::kRunning;
  cluster.upgrade.error.clear();
  draft.put(std::move(cluster));
}

}  // namespace es::orchestrator
