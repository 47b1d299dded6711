#include "services/daemon/api/metrics.h"

#include <algorithm>

#include "core/model/limits.h"
#include "services/daemon/api/documents/metric_list.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::api {

namespace {

void add_membership_metrics(const LocalStatus& local, const std::string& hostname,
                            MetricList& all) {
  Labels labels{{"node", hostname}, {"state", std::string(to_string(local.state))}};
  if (local.state == SwarmState::kActive) {
    labels["node_id"] = local.node.to_string();
    labels["role"] = local.is_manager ? "manager" : "worker";
  }
  all.gauge("edgeswarm_node_info", "This node and its membership", 1, labels);
  all.gauge("edgeswarm_has_leader", "1 if this node knows a leader", local.leader.has_value());
}

void add_machine_metrics(const wire::NodeReadings& readings, MetricList& all) {
  all.counter("edgeswarm_node_cpu_busy_seconds_total", "Busy time of all processors since the boot",
              in_seconds(readings.cpu_busy_ns));
  all.gauge("edgeswarm_node_memory_size_bytes", "Memory of the machine",
            readings.memory_total_bytes);
  all.gauge("edgeswarm_node_memory_available_bytes", "Memory that is available without swapping",
            readings.memory_available_bytes);
  all.gauge("edgeswarm_disk_size_bytes", "Size of the file system of the data directory",
            readings.disk_total_bytes);
  all.gauge("edgeswarm_disk_available_bytes", "Free space in the file system of the data directory",
            readings.disk_available_bytes);
  for (const auto& [resource, pressure] : {std::pair{"cpu", readings.cpu_pressure},
                                           {"io", readings.io_pressure},
                                           {"memory", readings.memory_pressure}}) {
    if (!pressure) continue;
    all.counter("edgeswarm_node_pressure_waiting_seconds_total",
                "Time in which a program waited for the resource (PSI)",
                in_seconds(pressure->total_ns), {{"resource", resource}});
  }
}

void add_task_metrics(const std::vector<Task>& tasks,
                      const std::vector<wire::TaskReadings>& readings, MetricList& all) {
  for (const wire::TaskReadings& used : readings) {
    const auto task = std::ranges::find(tasks, used.task, &Task::id);
    if (task == tasks.end()) continue;
    Labels labels{{"service", task->service_name}, {"task_id", task->id.to_string()}};
    if (task->slot != 0) labels["slot"] = std::to_string(task->slot);
    all.counter("edgeswarm_task_cpu_seconds_total", "Processor time of a task's container",
                in_seconds(used.cpu_ns), labels);
    all.gauge("edgeswarm_task_memory_bytes", "Memory of a task's container, without inactive files",
              used.memory_bytes, labels);
    all.counter("edgeswarm_task_written_bytes_total",
                "Bytes that a task's container has written to disks", used.written_bytes, labels);
    if (const int64_t limit = task->spec->resources.limits.memory_bytes; limit > 0)
      all.gauge("edgeswarm_task_memory_limit_bytes", "Memory limit of a task", limit, labels);
  }
}

void add_mirror_metrics(const std::vector<wire::MirrorReadings>& mirrors, MetricList& all) {
  for (const wire::MirrorReadings& one : mirrors) {
    const Labels labels{{"volume", one.volume}, {"mirror_id", one.id.to_string()}};
    all.gauge("edgeswarm_volume_mirror_age_seconds", "Age of a mirror that this node keeps",
              in_seconds(one.age_ns), labels);
    if (!one.error.empty())
      all.gauge("edgeswarm_volume_mirror_failing", "1 if the last pass from this node has failed",
                1, labels);
  }
}

void add_node_state_metrics(const ClusterBackend& cluster, MetricList& all) {
  std::array<size_t, enum_names(NodeState{}).size()> by_state{};
  const auto [managers, reachable] = count_managers(cluster);
  for (const auto& [id, node] : cluster.tables()->rows<Node>()) {
    const NodeState state = cluster.liveness(id);
    ++by_state[static_cast<size_t>(state)];
    if (state == NodeState::kUnknown) continue;
    all.gauge("edgeswarm_node_ready", "1 if a node of the cluster is ready",
              state == NodeState::kReady,
              {{"node", node->description.hostname}, {"node_id", id.to_string()}});
  }
  for (size_t state = 0; state < by_state.size(); ++state)
    all.gauge("edgeswarm_nodes", "Nodes of the cluster by state", by_state[state],
              {{"state", std::string(to_string(static_cast<NodeState>(state)))}});
  for (const auto& [state, count] :
       {std::pair("reachable", reachable), std::pair("unreachable", managers - reachable)})
    all.gauge("edgeswarm_managers", "Managers of the cluster by state", count, {{"state", state}});
}

void add_service_metrics(const Backends& backends, MetricList& all) {
  for (const auto& [id, service] : backends.cluster.tables()->rows<Service>()) {
    // A job that has completed would look like a service that lacks replicas.
    if (service->spec.mode.replicated_job || service->spec.mode.global_job) continue;
    const Json status = service_status(backends, *service);
    const Labels labels{{"service", service->spec.name}};
    all.gauge("edgeswarm_service_desired_replicas", "Tasks that a service should have running",
              json::number_at(status, "/DesiredTasks"), labels);
    all.gauge("edgeswarm_service_running_replicas", "Running tasks of a service",
              json::number_at(status, "/RunningTasks"), labels);
  }
}

void add_table_metrics(const state::Tables& tables, MetricList& all) {
  all.gauge("edgeswarm_networks",
            "Networks of the cluster; at most " + std::to_string(kMaxNetworksPerCluster),
            tables.rows<Network>().size());
  all.gauge("edgeswarm_published_ports",
            "Ports that all nodes publish; at most " + std::to_string(kMaxPortsPerCluster),
            tables.published_ports().size());
  all.gauge("edgeswarm_stored_files",
            "Secrets and configs of the cluster; at most " + std::to_string(kMaxFilesPerCluster),
            tables.rows<StoredFile>().size());
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (!copy->is_mirrored() || copy->state == CopyState::kAbandoned) continue;
    all.gauge("edgeswarm_volume_mirror_max_age_seconds", "The age that a volume's mirror may have",
              copy->mirror->max_age.ns / seconds(1).ns,
              {{"volume", copy->name}, {"node_id", copy->node_id.to_string()}});
  }
}

void add_channel_metrics(const state::Tables& tables, MetricList& all) {
  if (!tables.cluster()) return;
  for (const Channel& channel : tables.cluster()->channels) {
    if (!channel.running.empty())
      all.gauge("edgeswarm_bundle_sequence", "Sequence of the bundle that the cluster runs",
                channel.running.sequence, {{"channel", channel.name}});
    if (!channel.last.empty())
      all.gauge("edgeswarm_bundle_last_sequence", "Sequence of the last bundle that was tried",
                channel.last.sequence,
                {{"channel", channel.name}, {"outcome", std::string(to_string(channel.outcome))}});
  }
}

}  // namespace

http::Response metrics_response(const Backends& backends) {
  MetricList all;
  backends.host.add_metrics(all);
  const LocalStatus local = backends.membership.status();
  add_membership_metrics(local, backends.host.description().hostname, all);
  const wire::NodeReadings readings = backends.host.readings(true);
  add_machine_metrics(readings, all);
  add_task_metrics(backends.tasks.local_tasks(), readings.tasks, all);
  add_mirror_metrics(readings.mirrors, all);
  // A sum over all managers would count these several times, and a manager without a quorum would
  // repeat old figures as if they were current.
  if (backends.cluster.tables() != nullptr && local.leader == local.node) {
    add_node_state_metrics(backends.cluster, all);
    add_service_metrics(backends, all);
    add_table_metrics(*backends.cluster.tables(), all);
    add_channel_metrics(*backends.cluster.tables(), all);
  }
  return {200, {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}}, all.text()};
}

}  // namespace es::daemon::api
