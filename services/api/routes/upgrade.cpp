// /edgeswarm/v1/upgrade: starts and shows the roll-out of a new program (docs/formats/upgrade.md).

#include "services/api/routes/upgrade.h"

#include "core/orchestrator/upgrade.h"
#include "services/api/routes/routes.h"
#include "services/api/streams/socket_stream.h"
#include "services/json/lenient.h"

namespace es::api {

namespace {

// Returns a fixed word for clients.
const char* upgrade_step(const Call& call, const Upgrade& upgrade, const Node& node) {
  const UpgradeReport& report = node.description.upgrade;
  const bool is_down = call.cluster.liveness(node.id) == NodeState::kDown;
  if (orchestrator::is_upgraded(node, upgrade.order)) return "done";
  if (report.order == upgrade.order.id && report.state == UpgradeState::kFailed) return "failed";
  if (report.state == UpgradeState::kRunning) return is_down ? "lost" : "trial";
  if (is_down) return "down";
  if (node.id != upgrade.node) return "queued";
  return upgrade.source.empty() ? "waiting" : "transfer";
}

std::string upgrade_activity(const Call& call, const Upgrade& upgrade) {
  const auto node = call.cluster.tables()->node(upgrade.node);
  if (upgrade.state != UpgradeState::kRunning || !node) return {};
  const std::string& name = node->description.hostname;
  const std::string_view step = upgrade_step(call, upgrade, *node);
  if (step == "lost") return name + " went down during its trial, and the others wait for it";
  if (step == "waiting") return name + " waits until it and the managers are ready";
  return "it is the turn of " + name;
}

void show_upgrade(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  Json out = upgrade_summary(*call);
  out["FeatureLevel"] = tables.cluster()->feature_level;
  for (const auto& [id, node] : tables.rows<Node>()) {
    const NodeDescription& description = node->description;
    Json one;
    one["Name"] = description.hostname;
    one["Version"] = description.engine_version;
    one["Architecture"] = description.platform.architecture;
    one["Variant"] = description.platform.variant;
    one["Manager"] = node->manager.has_value();
    one["Bundle"] = description.upgrade.bundle;
    one["Step"] = std::string(upgrade_step(*call, tables.cluster()->upgrade, *node));
    out["Nodes"].push_back(std::move(one));
  }
  call->reply(out);
}

void start_upgrade(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  call->cluster.submit(
      orchestrator::StartUpgrade{json::text_at(body, "/Bundle"), json::text_at(body, "/Name"),
                                 json::flag_at(body, "/Rollback")},
      Call::then<orchestrator::CommandResult>(call, [call](const auto& result) {
        Json out;
        out["ID"] = result.id;
        call->reply(out);
      }));
}

void upload_bundle(const CallPtr& call) {
  wire::StreamTarget target;
  target.upgrade.emplace();
  reply_with_stream(call, call->membership.status().node, target,
                    "this manager cannot take the bundle: ");
}

void begin_trial(const CallPtr& call) {
  const Status begun = call->host.begin_trial();
  begun.ok() ? call->reply_empty(202) : call->fail(begun.error());
}

constexpr std::array kUpgradeRoutes{
    Route{"GET", "/edgeswarm/v1/upgrade", Access::kLinearizable, show_upgrade},
    Route{"POST", "/edgeswarm/v1/upgrade", Access::kManager, start_upgrade},
    Route{"POST", "/edgeswarm/v1/upgrade/bundle", Access::kManager, upload_bundle},
    Route{"POST", "/edgeswarm/v1/upgrade/trial", Access::kAnyNode, begin_trial},
};

}  // namespace

Json upgrade_summary(const Call& call) {
  const auto cluster = call.cluster.tables()->cluster();
  const Upgrade upgrade = cluster ? cluster->upgrade : Upgrade();
  Json out;
  out["ID"] = std::to_string(upgrade.order.id);
  out["Name"] = upgrade.name;
  out["Rollback"] = upgrade.order.is_rollback;
  out["State"] = std::string(to_string(upgrade.state));
  out["Error"] = upgrade.error;
  out["Activity"] = upgrade_activity(call, upgrade);
  return out;
}

std::span<const Route> upgrade_routes() { return kUpgradeRoutes; }

}  // namespace es::api
