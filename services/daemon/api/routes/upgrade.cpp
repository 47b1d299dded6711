// /edgeswarm/v1/upgrade: starts and shows the roll-out of a new program
// (docs/internals/formats/upgrade.md).

#include "core/orchestrator/upgrade.h"
#include "services/daemon/api/call.h"
#include "services/daemon/api/routes/overview.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/upgrade.h"

namespace es::daemon::api {

namespace {

using schema::UpgradeStep;

UpgradeStep upgrade_step(const Backends& call, const Upgrade& upgrade, const Node& node) {
  const UpgradeReport& report = node.description.upgrade;
  const bool is_down = call.cluster.liveness(node.id) == NodeState::kDown;
  using enum UpgradeStep;
  if (orchestrator::is_upgraded(node, upgrade.order)) return kDone;
  if (report.order == upgrade.order.id && report.state == UpgradeState::kFailed) return kFailed;
  if (report.is_rebooting) return kReboot;
  if (report.state == UpgradeState::kRunning) return is_down ? kLost : kTrial;
  if (node.id != upgrade.node) return is_down ? kDown : kQueued;
  return upgrade.source.empty() ? kWaiting : kTransfer;
}

// True if the node will get a system from the roll-out, unless it has that version already.
bool gets_system(const state::Tables& tables, const Upgrade& upgrade, const Node& node) {
  if (node.description.system.card_layout == 0 || upgrade.state == UpgradeState::kFailed)
    return false;
  for (const auto& [id, holder] : tables.rows<Node>()) {
    const UpgradeReport& report = holder->description.upgrade;
    if (holder->manager && report.bundle == upgrade.order.bundle) return report.bundle_has_system;
  }
  return false;
}

std::vector<std::string> pending_reboots(const Backends& call, const Upgrade& upgrade) {
  const state::Tables& tables = *call.cluster.tables();
  std::vector<std::string> names;
  for (const auto& [id, node] : tables.rows<Node>()) {
    if (upgrade_step(call, upgrade, *node) == UpgradeStep::kDown &&
        gets_system(tables, upgrade, *node))
      names.push_back(node->description.hostname);
  }
  return names;
}

std::string upgrade_activity(const Backends& call, const Upgrade& upgrade) {
  const auto node = call.cluster.tables()->node(upgrade.node);
  if (upgrade.state != UpgradeState::kRunning || !node) return {};
  const std::string& name = node->description.hostname;
  const UpgradeStep step = upgrade_step(call, upgrade, *node);
  if (step == UpgradeStep::kLost)
    return name + " went down during its trial, and the others wait for it";
  if (call.cluster.tables()->cluster()->reboot.is_running()) return "it waits for `node reboot`";
  if (step == UpgradeStep::kWaiting) return name + " waits until it and the managers are ready";
  if (step == UpgradeStep::kReboot)
    return name + " reboots to try a system, and the others wait for it";
  const bool reboots = !upgrade.order.is_rollback && step == UpgradeStep::kTransfer &&
                       gets_system(*call.cluster.tables(), upgrade, *node);
  return "it is the turn of " + name + (reboots ? ", which will reboot" : "");
}

void show_upgrade(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  schema::UpgradeOverview out = upgrade_overview(*call);
  for (const auto& [id, node] : tables.rows<Node>()) {
    const NodeDescription& one = node->description;
    out.nodes.push_back({one.hostname, one.engine_version, one.platform.architecture,
                         one.platform.variant, node->manager.has_value(), one.upgrade.bundle,
                         upgrade_step(*call, tables.cluster()->upgrade, *node), one.commit_time,
                         one.system.version, one.system.card_layout,
                         call->cluster.liveness(id) == NodeState::kDown});
  }
  call->reply(json::write(out));
}

void start_upgrade(const CallPtr& call) {
  ES_REPLY_TRY(auto request, call, call->body_as<schema::UpgradeRequest>());
  submit_then(call, orchestrator::StartUpgrade{request.bundle, request.name, request.is_rollback},
              [call](const auto& result) { call->reply({{"ID", result.id}}); });
}

void upload_bundle(const CallPtr& call) {
  reply_with_stream(call, call->membership.status().node, UpgradeOrder(),
                    "this manager cannot take the bundle: ");
}

void begin_trial(const CallPtr& call) {
  const Status begun = call->host.begin_trial();
  begun.ok() ? call->reply_empty(202) : call->fail(begun.error());
}

void show_key_list(const CallPtr& call) {
  call->reply(json::write(call->cluster.tables()->cluster()->key_list));
}

void offer_key_list(const CallPtr& call) {
  ES_REPLY_TRY(auto list, call, call->body_as<SignedKeyList>());
  call->host.offer_key_list(std::move(list.text), [call](const Status& offered) {
    offered.ok() ? call->reply_empty() : call->fail(offered.error());
  });
}

constexpr std::array kUpgradeRoutes{
    Route{"GET", "/edgeswarm/v1/key-list", Access::kLinearizable, show_key_list},
    Route{"POST", "/edgeswarm/v1/key-list", Access::kAnyNode, offer_key_list},
    Route{"GET", "/edgeswarm/v1/upgrade", Access::kLinearizable, show_upgrade},
    Route{"POST", "/edgeswarm/v1/upgrade", Access::kManager, start_upgrade},
    Route{"POST", "/edgeswarm/v1/upgrade/bundle", Access::kManager, upload_bundle},
    Route{"POST", "/edgeswarm/v1/upgrade/trial", Access::kAnyNode, begin_trial},
};

// The problem bundle-waiting then has the cause of the stopped upgrade, and says who tries again.
bool has_waiting_channel(const Cluster& cluster) {
  if (cluster.upgrade.order.is_rollback) return false;
  return std::ranges::any_of(cluster.channels, [&](const Channel& channel) {
    return channel.outcome == BundleOutcome::kWaiting && !channel.cause.empty() &&
           channel.last.digest == cluster.upgrade.order.bundle;
  });
}

}  // namespace

schema::UpgradeOverview upgrade_overview(const Backends& call) {
  const auto cluster = call.cluster.tables()->cluster();
  const Upgrade upgrade = cluster ? cluster->upgrade : Upgrade();
  const bool is_retried =
      cluster && orchestrator::upgrade_retry_backoff(state::Draft(*call.cluster.tables()));
  return {std::to_string(upgrade.order.id),
          upgrade.name,
          upgrade.order.is_rollback,
          upgrade.state,
          upgrade.error + (is_retried ? "; the cluster tries again by itself" : ""),
          upgrade_activity(call, upgrade),
          cluster ? cluster->feature_level : 0,
          {},
          pending_reboots(call, upgrade),
          upgrade.is_superseded || (cluster && has_waiting_channel(*cluster))};
}

std::span<const Route> upgrade_routes() { return kUpgradeRoutes; }

}  // namespace es::daemon::api
