// /edgeswarm/v1/overview and /readings: the facts behind `status`, `node stats` and the dashboard.
// The client decides what is a problem (docs/decisions/0052).

#include <charconv>
#include <map>

#include "core/model/manager_policy.h"
#include "core/state/reservations.h"
#include "services/api/documents/service_summary.h"
#include "services/api/documents/shapes.h"
#include "services/api/documents/volume_copy_document.h"
#include "services/api/routes/routes.h"
#include "services/api/routes/upgrade.h"
#include "services/api/views.h"

namespace es::api {

namespace {

// A board that does not answer must delay no command by more than 2 s.
constexpr int64_t kMaxReadingsTimeoutMs = 1'400;

Json node_summary(NodeId id, const NodeDescription& description) {
  Json out;
  out["ID"] = id.to_string();
  out["Name"] = description.hostname;
  out["Version"] = description.engine_version;
  out["Board"] = json::write(description.board);
  out["RefusedPorts"] = json::write(description.refused_ports);
  out["MemoryController"] = description.memory_controller;
  out["TaskNetworks"] = description.task_networks;
  out["OverlayNetworks"] = description.overlay_networks;
  return out;
}

Json task_summary(const Task& task, const TaskStatus& status) {
  Json out;
  out["ID"] = task.id.to_string();
  out["Service"] = task.service_name;
  out["Slot"] = task.slot;
  out["State"] = std::string(to_string(status.state));
  return out;
}

Json member_summary(const Call& call, const Node& node, NodeId self) {
  const state::Tables& tables = *call.cluster.tables();
  const NodeView view = node_view(call, node);
  Json out = node_summary(node.id, node.description);
  out["Addr"] = node.address.ip;
  out["Labels"] = json::write(node.spec.labels);
  out["Role"] = view.is_leader ? "leader" : node.manager ? "manager" : "worker";
  out["State"] = std::string(to_string(view.state));
  out["Availability"] = std::string(to_string(node.spec.availability));
  out["Reachable"] = view.is_reachable;
  out["Message"] = view.message;
  out["DataPath"] = view.data_path_message;
  out["Allocatable"] = json::write(state::allocatable(node));
  out["Reserved"] = json::write(tables.usage_of(node.id).reserved);
  int64_t running = 0;
  for (const auto& task : tables.tasks_of_node(node.id)) {
    const TaskStatus status = current_status(call, self, *task);
    if (status.state == TaskState::kRunning && view.state != NodeState::kDown) ++running;
    if (call.flag("tasks") && !is_terminal(status.state) &&
        task->desired_state <= TaskState::kComplete)
      out["Tasks"].push_back(task_summary(*task, status));
  }
  out["Running"] = running;
  return out;
}

// ?tasks=1 lists the tasks of each node.
void show_overview(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  const NodeId self = call->membership.status().node;
  Json out;
  out["FaultTolerance"] = fault_tolerance_warning(*call);
  if (const auto cluster = tables.cluster())
    out["ManagersKept"] = manager_policy_of(cluster->spec.labels).count;
  if (tables.cluster() && tables.cluster()->is_restoring) out["Restoring"] = true;
  out["Upgrade"] = upgrade_summary(*call);
  out["Nodes"] = Json::array();
  out["Services"] = Json::array();
  for (const auto& [id, node] : tables.rows<Node>())
    out["Nodes"].push_back(member_summary(*call, *node, self));
  for (const auto& [id, service] : tables.rows<Service>())
    out["Services"].push_back(service_summary(*call, *service));
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (copy->state != CopyState::kReleased &&
        (copy->is_mirrored() || copy->move || !copy->move_error.empty() ||
         copy->is_former_mirror()))
      out["Volumes"].push_back(volume_copy_document(tables, *copy));
  }
  call->reply(out);
}

// Adds this node's tasks to `node`, and returns their services, as far as they run here.
Json put_local_tasks(const Call& call, Json& node) {
  std::map<std::string, std::vector<Task>> by_service;
  for (Task& task : call.tasks.local_tasks()) {
    if (task.desired_state <= TaskState::kComplete && task.status.state != TaskState::kComplete)
      by_service[task.service_name].push_back(std::move(task));
  }
  Json services = Json::array();
  int64_t all_running = 0;
  for (const auto& [name, tasks] : by_service) {
    int64_t running = 0;
    for (const Task& task : tasks) {
      if (task.status.state == TaskState::kRunning && !is_interrupted(task.status)) ++running;
      if (call.flag("tasks")) node["Tasks"].push_back(task_summary(task, task.status));
    }
    Json service;
    service["ID"] = tasks.front().service_id.to_string();
    service["Name"] = name;
    service["Running"] = running;
    service["Desired"] = tasks.size();
    put_slot_counts(service, tasks, call.cluster);
    services.push_back(std::move(service));
    all_running += running;
  }
  node["Running"] = all_running;
  return services;
}

// Has the form of the overview, but only what this node knows by itself.
void show_local_overview(const CallPtr& call) {
  const LocalStatus status = call->membership.status();
  const NodeDescription description = call->host.description();
  Json self;
  self["ID"] = status.node.to_string();
  self["Name"] = description.hostname;
  self["State"] = std::string(to_string(status.state));
  self["Manager"] = status.is_manager;
  self["HasLeader"] = status.leader && call->cluster.liveness(*status.leader) != NodeState::kDown;
  self["Error"] = status.error;
  self["Time"] = json::write(call->system.now());
  self["FloatingAddrError"] = status.floating.error;
  self["Managers"] = Json::array();
  for (const ManagerAddress& manager : status.managers)
    self["Managers"].push_back(manager.address.ip);
  Json node = node_summary(status.node, description);
  const bool is_member = status.state == SwarmState::kActive;
  node["Addr"] = status.address.ip;
  node["Role"] = !is_member ? "" : status.is_manager ? "manager" : "worker";
  node["State"] = std::string(is_member ? "ready" : to_string(status.state));
  Json out;
  out["Self"] = std::move(self);
  out["Services"] = put_local_tasks(*call, node);
  out["Nodes"].push_back(std::move(node));
  call->reply(out);
}

// Returns an object with a member for the ID of each node that has answered. Only a manager asks
// other nodes. ?tasks=1 adds the readings of tasks, and ?timeout= shortens the wait, in ms.
void show_readings(const CallPtr& call) {
  const std::string_view text = call->query("timeout");
  int64_t timeout_ms = kMaxReadingsTimeoutMs;
  if (!text.empty()) {
    const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), timeout_ms);
    if (code != std::errc() || end != text.data() + text.size() || timeout_ms < 1 ||
        timeout_ms > kMaxReadingsTimeoutMs)
      return call->fail(invalid("timeout: must be from 1 to " +
                                std::to_string(kMaxReadingsTimeoutMs) + " milliseconds"));
  }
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

constexpr std::array kOverviewRoutes{
    Route{"GET", "/edgeswarm/v1/overview", Access::kLinearizable, show_overview},
    Route{"GET", "/edgeswarm/v1/overview/local", Access::kAnyNode, show_local_overview},
    Route{"GET", "/edgeswarm/v1/readings", Access::kAnyNode, show_readings},
};

}  // namespace

std::span<const Route> overview_routes() { return kOverviewRoutes; }

}  // namespace es::api
