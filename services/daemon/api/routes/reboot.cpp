// /edgeswarm/v1/reboot: starts and shows a rolling reboot.

#include "services/shared/schema/reboot.h"
#include "services/daemon/api/call.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/overview.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/json/write.h"

namespace es::daemon::api {

namespace {

void show_reboot(const CallPtr& call) { call->reply(json::write(reboot_overview(*call))); }

void reboot_nodes(const CallPtr& call) {
  ES_REPLY_TRY(auto request, call, call->body_as<schema::RebootRequest>());
  orchestrator::RebootNodes command;
  for (const std::string& name : request.nodes) {
    ES_REPLY_TRY(const auto node, call, find_node(*call->cluster.tables(), name));
    command.nodes.push_back(node->id);
  }
  submit_then(call, std::move(command),
              [call](const auto& result) { call->reply({{"ID", result.id}}); });
}

constexpr std::array kRebootRoutes{
    Route{"GET", "/edgeswarm/v1/reboot", Access::kLinearizable, show_reboot},
    Route{"POST", "/edgeswarm/v1/reboot", Access::kLinearizable, reboot_nodes},
};

}  // namespace

schema::RebootOverview reboot_overview(const Backends& call) {
  const state::Tables& tables = *call.cluster.tables();
  const RollingReboot reboot = tables.cluster() ? tables.cluster()->reboot : RollingReboot();
  schema::RebootOverview out{std::to_string(reboot.id), reboot.phase};
  out.error = reboot.error;
  for (const RebootTarget& target : reboot.targets) {
    const auto node = tables.node(target.node);
    if (!node) continue;
    if (target == reboot.targets.front()) out.node = node->description.hostname;
    if (target.boot_id == node->description.boot.id)
      out.pending.push_back(node->description.hostname);
  }
  return out;
}

std::span<const Route> reboot_routes() { return kRebootRoutes; }

}  // namespace es::daemon::api
