// /edgeswarm/v1, for functions that Docker's API does not have, and /metrics.

#include "core/base/utf8.h"
#include "core/model/volume.h"
#include "core/orchestrator/commands/volume_abandon.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/documents/volume_copy_document.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/metrics.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/views.h"
#include "services/shared/schema/admission.h"
#include "services/shared/schema/checks.h"
#include "services/shared/schema/join.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

void join(const CallPtr& call) {
  ES_REPLY_TRY(auto request, call, call->body_as<schema::JoinRequest>());
  if (request.token.empty()) return call->fail(invalid("token: missing join token"));
  if (has_to_leave_first(call->membership.status())) {
    return call->fail(
        unavailable("this node is already in a cluster; run `edgeswarm leave` first"));
  }
  call->membership.join(
      {request.listen_address, request.advertise_address, request.addresses, request.token,
       request.availability, request.data_path, /*needs_own_name=*/true},
      Call::then<void>(call, [call] {
        const LocalStatus status = call->membership.status();
        call->reply(json::write(schema::JoinResponse{status.node, status.is_manager}));
      }));
}

void show_admission(const CallPtr& call) {
  const LocalStatus status = call->membership.status();
  call->reply(json::write(schema::Admission{status.node, std::to_string(status.incarnation),
                                            status.has_session, status.reason == Reason::kFenced}));
}

void remove_fence(const CallPtr& call) {
  call->membership.unfence(Call::then<void>(call, [call] { call->reply_empty(204); }));
}

// ?node= selects one of several copies. A copy that is in use needs ?force=1.
void abandon_volume(const CallPtr& call) {
  const std::string& name = call->argument(0);
  if (const Status valid = check_volume_name(name); !valid.ok() && !name.starts_with('/'))
    return call->fail(valid.error());
  const orchestrator::AbandonVolume command{name.starts_with('/') ? normalized_path(name) : name,
                                            std::string(call->query("node"))};
  if (!call->flag("force")) {
    ES_REPLY_CHECK(call,
                   orchestrator::check_not_in_use(command, state::Draft(*call->cluster.tables()),
                                                  liveness_of(call->cluster)));
  }
  submit_for_warnings(call, command);
}

// ?to= is the new node, and ?from= selects one of several copies. The response's ID is that of the
// new node; the client then polls the copies.
void move_volume(const CallPtr& call) {
  submit_then(call,
              orchestrator::MoveVolume{call->argument(0), std::string(call->query("to")),
                                       std::string(call->query("from"))},
              [call](const auto& result) {
                call->reply({{"ID", result.id}, {"Warnings", result.warnings}});
              });
}

// With ?prefix=1, lists the copies of all volumes whose names begin with the name.
void list_volume_copies(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  Json list = Json::array();
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (call->flag("prefix") ? copy->name.starts_with(call->argument(0))
                             : copy->name == call->argument(0))
      list.push_back(json::write(volume_overview(tables, *copy)));
  }
  call->reply(list);
}

// ?node= selects one of several copies.
void promote_volume(const CallPtr& call) {
  submit_for_warnings(
      call, orchestrator::PromoteVolume{call->argument(0), std::string(call->query("from"))});
}

// The body is an object with the labels to set.
void update_volume(const CallPtr& call) {
  orchestrator::UpdateVolume command{call->argument(0), {}};
  command.accepts_loss = call->flag("accept-data-loss");
  ES_REPLY_TRY(command.labels, call, call->body_as<Labels>());
  submit_for_warnings(call, std::move(command));
}

// The body is an object with UpdateVolume::replacements.
void replace_volumes(const CallPtr& call) {
  orchestrator::UpdateVolume command{call->argument(0), {}};
  ES_REPLY_TRY(command.replacements, call, call->body_as<Labels>());
  if (!command.replacements.contains(command.name))
    return call->fail(
        invalid("the body names no replacement for volume " + shortened(command.name)));
  submit_for_warnings(call, std::move(command));
}

// The copies of the volume show when the comparison has ended.
void verify_volume(const CallPtr& call) {
  submit_for_warnings(call, orchestrator::UpdateVolume{call->argument(0), {}, false, true});
}

// It needs no leader, and acts only on this node.
void waive_lease(const CallPtr& call) {
  const std::string name = call->argument(0);
  if (!name.empty() && call->tasks.waive_lease(name)) return call->reply_empty(204);
  call->fail(
      precondition("the failover of volume " + shortened(name) +
                   " is not armed on this board; run this on the board that has the volume"));
}

void run_job(const CallPtr& call) {
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  submit_for_warnings(call, orchestrator::RunJob{service->id});
}

// A service has the member Rebalancing until its tasks have moved.
void rebalance_service(const CallPtr& call) {
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  submit_for_warnings(call, orchestrator::RebalanceService{service->id});
}

void rebalance_all_services(const CallPtr& call) {
  submit_for_warnings(call, orchestrator::RebalanceService{});
}

// The client repeats its request until it no longer gets 202 Accepted.
void begin_shutdown(const CallPtr& call) {
  if (!call->membership.request_shutdown(true)) return call->reply_empty(202);
  std::vector<std::string> warnings;
  const wire::NodeReadings readings = call->host.readings(false);
  for (const wire::MirrorReadings& mirror : readings.mirrors) {
    if (mirror.error.empty()) continue;
    warnings.push_back("the mirror of volume " + mirror.volume +
                       " may lack the last writes, so keep this board's disk: " + mirror.error);
  }
  call->reply_warnings(warnings);
}

void cancel_shutdown(const CallPtr& call) {
  call->membership.request_shutdown(false);
  call->reply_empty();
}

// The client then asks for the result until it is no longer pending.
void begin_path_check(const CallPtr& call) {
  call->cluster.begin_path_check();
  call->reply_empty(202);
}

void show_path_check(const CallPtr& call) {
  const std::optional<PathCheck> check = call->cluster.path_check();
  schema::DataPaths out;
  out.is_pending = !check;
  if (!check) return call->reply(json::write(out));
  for (const NodePath& path : check->paths.nodes) {
    if (!has_failed(path.state)) continue;
    const auto node = call->cluster.node_row(path.node);
    const std::string name = node ? node->description.hostname : path.node.to_string();
    out.errors.push_back(path_failure_text(
        path.state, "node " + name + " at " + check->addresses.at(path.node), check->data_port));
  }
  if (has_failed(check->paths.lan)) out.errors.push_back(kLanFailureText);
  out.data_port = check->data_port;
  out.reached_nodes = std::ranges::count(check->paths.nodes, PathState::kWorks, &NodePath::state);
  out.skipped_nodes = std::ranges::count(check->paths.nodes, PathState::kUnknown, &NodePath::state);
  out.lan = check->paths.lan;
  out.gateway = check->paths.gateway;
  call->reply(json::write(out));
}

// It needs no leader. The client then asks for the readings until no clock is being set.
void set_clocks(const CallPtr& call) {
  ES_REPLY_TRY(auto request, call, call->body_as<wire::SetClock>());
  if (!request.is_valid()) return call->fail(invalid("the time must be in the years 2020 to 2099"));
  call->cluster.set_clocks(request);
  call->reply_empty(202);
}

void show_metrics(const CallPtr& call) { call->responder.send(metrics_response(*call)); }

constexpr std::array kEdgeswarmRoutes{
    Route{"POST", "/edgeswarm/v1/join", Access::kAnyNode, join},
    Route{"GET", "/edgeswarm/v1/admission", Access::kAnyNode, show_admission},
    Route{"DELETE", "/edgeswarm/v1/fence", Access::kAnyNode, remove_fence},
    Route{"POST", "/edgeswarm/v1/volumes/{...}/abandon", Access::kManager, abandon_volume},
    Route{"POST", "/edgeswarm/v1/volumes/{...}/move", Access::kManager, move_volume},
    Route{"POST", "/edgeswarm/v1/volumes/{...}/promote", Access::kManager, promote_volume},
    Route{"POST", "/edgeswarm/v1/volumes/{...}/update", Access::kManager, update_volume},
    Route{"POST", "/edgeswarm/v1/volumes/{...}/replace", Access::kManager, replace_volumes},
    Route{"POST", "/edgeswarm/v1/volumes/{...}/verify", Access::kManager, verify_volume},
    Route{"DELETE", "/edgeswarm/v1/volumes/{}/lease", Access::kAnyNode, waive_lease},
    Route{"GET", "/edgeswarm/v1/volumes/{...}/copies", Access::kLinearizable, list_volume_copies},
    Route{"POST", "/edgeswarm/v1/services/{}/rebalance", Access::kLinearizable, rebalance_service},
    Route{"POST", "/edgeswarm/v1/services/{}/run", Access::kLinearizable, run_job},
    Route{"POST", "/edgeswarm/v1/services/rebalance", Access::kManager, rebalance_all_services},
    Route{"POST", "/edgeswarm/v1/shutdown", Access::kAnyNode, begin_shutdown},
    Route{"DELETE", "/edgeswarm/v1/shutdown", Access::kAnyNode, cancel_shutdown},
    Route{"POST", "/edgeswarm/v1/data-paths", Access::kAnyNode, begin_path_check},
    Route{"GET", "/edgeswarm/v1/data-paths", Access::kAnyNode, show_path_check},
    Route{"POST", "/edgeswarm/v1/time", Access::kManager, set_clocks},
    Route{"GET", "/metrics", Access::kAnyNode, show_metrics},
};

}  // namespace

std::span<const Route> edgeswarm_routes() { return kEdgeswarmRoutes; }

}  // namespace es::daemon::api
