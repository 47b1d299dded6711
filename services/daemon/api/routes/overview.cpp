// /edgeswarm/v1/overview and /readings: the facts behind `status`, `node stats` and the dashboard.
// services/shared/status decides what is a problem (docs/internals/design/operation.md#status).

#include "services/daemon/api/routes/overview.h"

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/text.h"
#include "core/model/dependency.h"
#include "core/model/manager_policy.h"
#include "core/orchestrator/board_loss.h"
#include "core/placement/shared_data.h"
#include "core/state/reservations.h"
#include "core/state/tables.h"
#include "services/daemon/api/documents/release_documents.h"
#include "services/daemon/api/documents/service_summary.h"
#include "services/daemon/api/documents/usage_document.h"
#include "services/daemon/api/documents/volume_copy_document.h"
#include "services/daemon/api/lan_views.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/json.h"
#include "services/shared/json/read.h"
#include "services/shared/schema/board_loss.h"
#include "services/shared/schema/bundle.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {
namespace {

// A board that does not answer must delay no command by more than 2 s.
constexpr int64_t kMaxReadingsTimeoutMs = 1'400;
// `stats` asks for the usage while it waits for its second sample.
constexpr int64_t kUsageTimeoutMs = 900;

schema::NodeOverview node_overview(NodeId id, const NodeDescription& description) {
  schema::NodeOverview out;
  out.id = id;
  out.name = description.hostname;
  out.version = description.engine_version;
  if (description.system.card_layout != 0) out.system = description.system.version;
  out.is_rebooting = description.upgrade.is_rebooting;
  out.lacks_key_list = description.key_list.is_behind;
  out.system_error = description.upgrade.apply_error;
  out.board = description.board;
  out.refused_ports = description.refused_ports;
  out.has_memory_controller = description.memory_controller;
  out.has_task_networks = description.task_networks;
  out.has_overlay_networks = description.overlay_networks;
  return out;
}

schema::Reservations reservations_of(const Resources& resources) {
  return {resources.cpu_nano, resources.memory_bytes, resources.generic};
}

schema::NodeOverview member_overview(const Backends& call, const Node& node, NodeId self,
                                     bool with_tasks) {
  const state::Tables& tables = *call.cluster.tables();
  const NodeView view = node_view(call, node);
  schema::NodeOverview out = node_overview(node.id, node.description);
  out.address = node.address.ip;
  out.wanted_name = node.description.wanted_name;
  out.labels = node.spec.labels;
  out.role = view.is_leader ? schema::Role::kLeader
             : node.manager ? schema::Role::kManager
                            : schema::Role::kWorker;
  from_string(to_string(view.state), out.state);
  out.availability = node.spec.availability;
  out.is_shut_down = node.is_shut_down;
  out.is_succeeded = node.is_succeeded;
  out.is_spare = node.is_spare;
  out.encrypts = encrypts_by_default(node);
  out.has_lost_wireguard = node.has_lost_wireguard;
  out.has_cluster_secrets = node.manager || node.description.has_cluster_secrets;
  out.is_reachable = view.is_reachable;
  out.message = view.message;
  out.data_path = view.data_path_message;
  out.allocatable = reservations_of(state::allocatable(node));
  out.reserved = reservations_of(tables.usage_of(node.id).reserved);
  for (const auto& task : tables.tasks_of_node(node.id)) {
    const TaskState state = current_status(call, self, *task).state;
    if (state == TaskState::kRunning && view.state != NodeState::kDown) ++out.running;
    if (with_tasks && !is_terminal(state) && task->desired_state <= TaskState::kComplete)
      out.tasks.push_back({task->id, task->service_name, task->slot, state});
  }
  return out;
}

schema::SelfOverview self_overview(const Backends& call, const LocalStatus& status) {
  schema::SelfOverview out;
  out.id = status.node;
  const auto row = call.cluster.node_row(status.node);
  const bool has_suffix = row && !row->description.wanted_name.empty();
  out.name = has_suffix ? row->description.hostname : call.host.description().hostname;
  out.state = status.state;
  out.is_manager = status.is_manager;
  out.has_leader = status.leader && call.cluster.liveness(*status.leader) != NodeState::kDown;
  out.error = status.error;
  out.reason = status.reason;
  out.time = call.system.now();
  out.floating_address = status.floating.address;
  out.floating_address_error = floating_address_error(call, status.floating);
  for (const auto& manager : status.managers) out.managers.push_back(manager.address.ip);
  return out;
}

// ?tasks=1 lists the tasks of each node.
void show_overview(const CallPtr& call) {
  call->reply(json::write(cluster_overview(*call, call->flag("tasks"))));
}

// Adds this node's tasks to its overview, and their services, as far as they run here.
void add_local_tasks(const Call& call, schema::NodeOverview& node,
                     std::vector<schema::ServiceOverview>& services) {
  std::map<std::string, std::vector<Task>> by_service;
  for (Task& task : call.tasks.local_tasks()) {
    if (is_starting_again(task.status)) task.status.state = TaskState::kStarting;
    if (task.desired_state <= TaskState::kComplete && task.status.state != TaskState::kComplete &&
        task.service_name != kPullTaskName)
      by_service[task.service_name].push_back(std::move(task));
  }
  for (const auto& [name, tasks] : by_service) {
    schema::ServiceOverview& service = services.emplace_back();
    service.id = tasks.front().service_id;
    service.name = name;
    for (const Task& task : tasks) {
      ++service.desired;
      if (task.status.state == TaskState::kRunning) ++service.running;
      if (call.flag("tasks")) node.tasks.push_back({task.id, name, task.slot, task.status.state});
    }
    count_slots(service, tasks, call.cluster);
    node.running += service.running;
  }
}

// Returns an overview with only what this node knows by itself.
void show_local_overview(const CallPtr& call) {
  const LocalStatus status = call->membership.status();
  schema::Overview out;
  out.self = self_overview(*call, status);
  auto& node = out.nodes.emplace_back(node_overview(status.node, call->host.description()));
  node.address = status.address.ip;
  from_string(to_string(status.state), node.state);
  if (status.state == SwarmState::kActive) {
    node.role = status.is_manager ? schema::Role::kManager : schema::Role::kWorker;
    node.state = schema::NodeCondition::kReady;
  }
  if (status.reason == Reason::kFenced)  // its tasks are those of the other board now
    node.state = schema::NodeCondition::kDisconnected;
  else
    add_local_tasks(*call, node, out.services);
  out.overlaps = network_overlaps(*call);
  call->reply(json::write(out));
}

// Returns an object with a member for the ID of each node that has answered. Only a manager asks
// other nodes. ?tasks=1 adds the readings of tasks, and ?timeout= shortens the wait, in ms.
void show_readings(const CallPtr& call) {
  const std::string_view text = call->query("timeout");
  const int64_t timeout_ms =
      text.empty() ? kMaxReadingsTimeoutMs : whole_number<int64_t>(text).value_or(0);
  if (timeout_ms < 1 || timeout_ms > kMaxReadingsTimeoutMs)
    return call->fail(invalid("timeout: must be from 1 to " +
                              std::to_string(kMaxReadingsTimeoutMs) + " milliseconds"));
  const bool with_tasks = call->flag("tasks");
  // Read now, as the other nodes do, so that two readings have the same distance on all of them.
  Json own;
  own[call->membership.status().node.to_string()] = json::write(call->host.readings(with_tasks));
  call->cluster.collect_readings(
      with_tasks, milliseconds(timeout_ms),
      Call::then<wire::ReadingsByNode>(call, [call, own](const wire::ReadingsByNode& others) {
        Json out = own;
        for (const auto& [id, readings] : others) out[id.to_string()] = json::write(readings);
        call->reply(out);
      }));
}

void reply_losses(const CallPtr& call, const wire::ReadingsByNode& readings) {
  if (call->cluster.tables() == nullptr)
    return call->fail(unavailable("this node is no longer a manager"));
  const state::Draft draft(*call->cluster.tables());
  const state::Liveness liveness = liveness_of(call->cluster, readings);
  std::vector<schema::BoardLoss> losses;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (liveness.of(node->id) == NodeState::kDown) continue;
    orchestrator::BoardLoss loss = orchestrator::forecast_loss(draft, liveness, *node);
    losses.push_back({node->description.hostname, loss.loses_quorum, std::move(loss.stopped),
                      std::move(loss.with_anonymous_volumes)});
  }
  call->reply(json::write(losses));
}

void show_losses(const CallPtr& call) {
  const bool needs_paths =
      std::ranges::any_of(call->cluster.tables()->rows<Service>(),
                          [](const auto& row) { return has_bind_sources(*row.second->spec.task); });
  if (!needs_paths) return reply_losses(call, {});
  collect_all_readings(*call, [call](const auto& readings) { reply_losses(call, readings); });
}

void show_usage(const CallPtr& call) {
  collect_all_readings(
      *call,
      [call](const wire::ReadingsByNode& readings) {
        if (!call->cluster.cluster_row())
          return call->fail(unavailable("this node is no longer a manager"));
        call->reply(json::write(site_usage(*call->cluster.tables(), readings)));
      },
      milliseconds(kUsageTimeoutMs));
}

// A service that fails or waits without a dependency has the same cause as that one.
void pass_lost_nodes_on(const state::Tables& tables,
                        std::vector<schema::ServiceOverview>& services) {
  std::map<std::string, NodeId> stopped;
  for (size_t known = SIZE_MAX; std::exchange(known, stopped.size()) != stopped.size();) {
    for (schema::ServiceOverview& service : services) {
      if (!stopped.empty() && !service.lost_node) {
        const Labels& labels = tables.service(service.id)->spec.task->container.labels;
        for (const Dependency& one : dependencies_of(labels)) {
          if (stopped.contains(one.service)) service.lost_node = stopped.at(one.service);
        }
      }
      if (service.lost_node && service.running == 0) stopped[service.name] = *service.lost_node;
    }
  }
}

constexpr std::array kOverviewRoutes{
    Route{"GET", "/edgeswarm/v1/overview", Access::kLinearizable, show_overview},
    Route{"GET", "/edgeswarm/v1/overview/local", Access::kAnyNode, show_local_overview},
    Route{"GET", "/edgeswarm/v1/overview/losses", Access::kLinearizable, show_losses},
    Route{"GET", "/edgeswarm/v1/readings", Access::kAnyNode, show_readings},
    Route{"GET", "/edgeswarm/v1/usage", Access::kManager, show_usage},
};

}  // namespace

schema::Overview cluster_overview(const Backends& backends, bool with_tasks) {
  const state::Tables& tables = *backends.cluster.tables();
  schema::Overview out;
  out.scope = schema::Scope::kCluster;
  out.self = self_overview(backends, backends.membership.status());
  const FaultToleranceWarning warning = fault_tolerance_warning(backends);
  out.fault_tolerance = warning.text;
  out.fault_tolerance_advice = warning.advice;
  if (const auto cluster = tables.cluster()) {
    out.managers_kept = static_cast<int64_t>(manager_policy_of(cluster->spec.labels).count);
    out.is_restoring = cluster->is_restoring;
  }
  out.upgrade = upgrade_overview(backends);
  out.reboot = reboot_overview(backends);
  out.alerts = alert_overviews(backends);
  describe_channels(tables, out);
  out.backup = backup_overview(tables, out.self.time);
  for (const auto& [id, node] : tables.rows<Node>())
    out.nodes.push_back(member_overview(backends, *node, out.self.id, with_tasks));
  out.overlaps = network_overlaps(backends);
  out.stacks = stack_overviews(backends);
  const state::Draft draft(tables);
  const placement::SharedData shared(draft);
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (is_one_off(*service->spec.task)) continue;
    out.services.push_back(service_overview(backends, *service));
    if (std::string unseen = shared.unseen_by(*service); !unseen.empty())
      out.services.back().unseen_data = std::move(unseen);
  }
  pass_lost_nodes_on(tables, out.services);
  volumes::MountIndex mounts(draft);
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (copy->state != CopyState::kAbandoned &&
        (copy->is_mirrored() || copy->wants_failover() || copy->move || !copy->move_error.empty() ||
         !copy->sound_copies.empty() || !copy->traits.conflict.empty() ||
         (copy->is_old_copy() && !copy->is_old_copy(SetAsideReason::kDisplaced) &&
          (!copy->is_old_copy(SetAsideReason::kReplaced) || copy->set_aside->verdict)) ||
         ((with_tasks || copy->is_absent()) && copy->state == CopyState::kBound)))
      out.volumes.push_back(with_group(volume_overview(tables, *copy), mounts, copy));
  }
  return out;
}

std::span<const Route> overview_routes() { return kOverviewRoutes; }

}  // namespace es::daemon::api
