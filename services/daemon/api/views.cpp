#include "services/daemon/api/views.h"

#include "core/base/base64.h"
#include "core/model/task_devices.h"
#include "core/orchestrator/crash_loop.h"
#include "core/state/data_paths.h"
#include "core/state/reservations.h"
#include "services/daemon/api/lan_views.h"
#include "services/daemon/api/lookup.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

// The node's devices, each with the names of the tasks that have it.
Json devices_view(const state::Tables& tables, const Node& node) {
  const std::vector<NodeDevice>& devices = node.devices.devices;
  Json out;
  if (devices.empty()) return out;
  for (const NodeDevice& device : devices) {
    out.push_back(json::write(device));
    out.back()["Class"] = std::string(to_string(device.kind));
  }
  for (const state::Ref<Task>& task : tables.tasks_of_node(node.id)) {
    if (!state::holds_reservation(*task)) continue;
    const DeviceList named = devices_of(*task->spec);
    for (size_t i = 0; i < devices.size(); ++i) {
      const auto is_it = [&](const DeviceMapping& one) { return devices[i].has_name(one.host); };
      if (std::ranges::any_of(named, is_it)) out[i]["Tasks"].push_back(task_name(*task));
    }
  }
  return out;
}

}  // namespace

std::pair<size_t, size_t> count_managers(const ClusterBackend& cluster) {
  if (cluster.tables() == nullptr) return {};
  size_t managers = 0;
  size_t reachable = 0;
  for (const auto& [id, node] : cluster.tables()->rows<Node>()) {
    if (node->manager) ++managers;
    if (node->manager && cluster.is_reachable(id)) ++reachable;
  }
  return {managers, reachable};
}

Json tls_info(const ClusterBackend& cluster) {
  const TrustInfo trust = cluster.trust();
  return Json{{"TrustRoot", trust.root_pem},
              {"CertIssuerSubject", base64(trust.issuer_subject)},
              {"CertIssuerPublicKey", base64(trust.issuer_public_key)}};
}

NodeView node_view(const Backends& backends, const Node& node) {
  NodeView view;
  view.state = backends.cluster.liveness(node.id);
  view.message = backends.cluster.liveness_message(node.id);
  view.is_leader = backends.membership.status().leader == node.id;
  view.is_reachable = !node.manager || backends.cluster.is_reachable(node.id);
  view.tls_info = tls_info(backends.cluster);
  if (backends.membership.status().node == node.id) view.readings = backends.host.read_board();
  const state::Tables* const tables = backends.cluster.tables();
  if (tables) view.devices = devices_view(*tables, node);
  if (view.state != NodeState::kReady || node.description.paths == PathReport() || !tables)
    return view;
  std::vector<state::Ref<Node>> ready;
  for (const auto& [id, other] : tables->rows<Node>()) {
    if (backends.cluster.liveness(id) == NodeState::kReady) ready.push_back(other);
  }
  view.data_path_message =
      state::data_path_message(node, ready, tables->cluster()->network_plan.data_port);
  if (view.data_path_message.empty()) return view;
  const std::string overlap = overlap_on_failed_paths(*tables, node);
  if (!overlap.empty()) view.data_path_message = overlap;
  return view;
}

FaultToleranceWarning fault_tolerance_warning(const Backends& backends) {
  const state::Tables* tables = backends.cluster.tables();
  const LocalStatus status = backends.membership.status();
  if (tables == nullptr || !status.error.empty()) return {};
  const auto [managers, reachable] = count_managers(backends.cluster);
  const bool has_third_board = tables->rows<Node>().size() >= 3;
  const std::string start = "the managers tolerate no failure: ";
  const auto advising = [&](const char* text, const std::string& command) {
    return FaultToleranceWarning{start + text + " with `" + command + "`", command};
  };
  const std::string promote = "edgeswarm node promote NODE";
  if (managers == 1 && has_third_board)
    return advising("there is only one manager; add two more", promote);
  if (managers == 2 && has_third_board)
    return advising("a quorum of two managers needs both; add a third", promote);
  if (managers == 2)
    return advising("a quorum of two managers needs both; join a third manager, or keep only one",
                    "edgeswarm node demote NODE");
  if (managers < 3 || reachable != managers / 2 + 1) return {};
  return {start + "only " + std::to_string(reachable) + " of " + std::to_string(managers) +
          " are reachable, and the quorum needs them all; start or replace the others"};
}

namespace {

TaskStatus latest_status(const Backends& backends, NodeId self, const Task& task) {
  const bool is_live = task.status.state > TaskState::kAssigned && !is_terminal(task.status.state);
  if (!is_live || task.node_id != self) return task.status;
  const auto observed = backends.tasks.observed_status(task.id);
  // The status of a running task still changes when its node restarts the container.
  if (observed && observed->state == TaskState::kRunning) return *observed;
  if (observed) return observed->state > task.status.state ? *observed : task.status;
  TaskStatus status;
  status.timestamp = task.status.timestamp;
  status.state = TaskState::kAssigned;
  status.message = "not checked yet since this node started";
  status.restarts = task.status.restarts;
  return status;
}

// The networks of a task, with its addresses there.
Json attachments_document(const state::Tables& tables, const Task& task) {
  Json list = Json::array();
  const auto service = tables.service(task.service_id);
  const bool publishes = service && service->endpoint.has_ingress_port();
  for (const NetworkAddress& one : listed_addresses(task.addresses, publishes)) {
    const auto network = state::find_row<Network>(tables.rows<Network>(), one.network);
    if (!network) continue;
    Json described = json::write(network->meta);
    described["ID"] = network->id.to_string();
    described["Spec"] = Json{{"Name", network->spec.name},
                             {"Labels", json::write(network->spec.labels)},
                             {"DriverConfiguration", Json{{"Name", "overlay"}}},
                             {"Ingress", network->spec.ingress},
                             {"Scope", "swarm"}};
    list.push_back({{"Network", std::move(described)},
                    {"Addresses", address_texts(one, network->subnet.prefix_bits)}});
  }
  return list;
}

}  // namespace

TaskStatus current_status(const Backends& backends, NodeId self, const Task& task) {
  TaskStatus status = latest_status(backends, self, task);
  if (is_starting_again(status)) status.state = TaskState::kStarting;
  return status;
}

Json task_view(const Backends& backends, NodeId self, const Task& task) {
  Task current = task;
  current.status = current_status(backends, self, task);
  Json out = task_document(current);
  out["NetworksAttachments"] = attachments_document(*backends.cluster.tables(), task);
  return out;
}

namespace {

// The tasks that a service should have running now, as the CLI counts them.
uint64_t desired_tasks(const Service& service, uint64_t wanted_to_run) {
  if (is_suspended(service)) return 0;
  const ServiceMode& mode = service.spec.mode;
  if (mode.replicated) return mode.replicated->replicas.value_or(1);
  if (mode.replicated_job) return mode.replicated_job->max_concurrent.value_or(1);
  return wanted_to_run;
}

}  // namespace

Json service_status(const Backends& backends, const Service& service) {
  const bool is_job = service.spec.mode.replicated_job || service.spec.mode.global_job;
  const uint64_t iteration = service.job_status ? service.job_status->iteration.index : 0;
  const NodeId self = backends.membership.status().node;
  uint64_t running = 0;
  uint64_t wanted_to_run = 0;
  uint64_t completed = 0;
  uint64_t crash_looping = 0;
  for (const auto& task : backends.cluster.tables()->tasks_of_service(service.id)) {
    if (is_job && task->job_iteration.value_or(0) != iteration) continue;
    const TaskStatus status = current_status(backends, self, *task);
    const TaskState state = status.state;
    if (state == TaskState::kComplete) ++completed;
    const bool is_done = is_job && state == TaskState::kComplete;
    if (task->desired_state <= TaskState::kComplete && !is_done) {
      ++wanted_to_run;
      if (status.restarts.failure_streak >= orchestrator::kMinCrashLoopFailures) ++crash_looping;
    }
    // The last report of a node that is down may be outdated.
    if (state == TaskState::kRunning &&
        backends.cluster.liveness(task->node_id) != NodeState::kDown)
      ++running;
  }
  Json out{{"RunningTasks", running},
           {"DesiredTasks", desired_tasks(service, wanted_to_run)},
           {"CompletedTasks", is_job ? completed : 0}};
  if (crash_looping > 0) out["CrashLoopingTasks"] = crash_looping;
  return out;
}

state::Liveness liveness_of(const ClusterBackend& cluster) {
  state::Liveness liveness;
  for (const auto& [id, node] : cluster.tables()->rows<Node>())
    liveness.set(id, cluster.liveness(id));
  return liveness;
}

state::Liveness liveness_of(const ClusterBackend& cluster, const wire::ReadingsByNode& readings) {
  state::Liveness liveness = liveness_of(cluster);
  for (const auto& [id, one] : readings) liveness.set_paths(id, one.host_paths);
  return liveness;
}

void collect_all_readings(const Backends& backends, std::function<void(wire::ReadingsByNode)> done,
                          Duration timeout) {
  backends.cluster.collect_readings(
      true, timeout,
      [self = backends.membership.status().node, own = backends.host.readings(true),
       done = std::move(done)](Result<wire::ReadingsByNode> others) {
        wire::ReadingsByNode all = std::move(others).value_or({});
        all[self] = own;
        done(std::move(all));
      });
}

}  // namespace es::daemon::api
