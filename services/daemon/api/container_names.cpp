#include "services/daemon/api/container_names.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "core/model/container_name.h"
#include "services/daemon/api/lookup.h"

namespace es::daemon::api {

namespace {

// The task with the greatest claim holds the name. One that has ended comes before its successor
// that waits, so that `logs` shows why a program crashes. Clocks may jump, and so do not count.
auto claim_to_name(const Task& task) {
  const bool runs = container_runs(task.status);
  return std::tuple(runs, runs && task.desired_state <= TaskState::kRunning,
                    is_serving(task.status), !task.status.container.container_id.empty(),
                    task.meta.created_index, task.id);
}

bool slot_runs_elsewhere(const state::Tables& tables, const Task& task) {
  return std::ranges::any_of(tables.tasks_of_service(task.service_id), [&](const auto& other) {
    return task.slot != 0 && other->slot == task.slot && other->node_id != task.node_id &&
           container_runs(other->status);
  });
}

// The name of the first slot exists also while the service has no task.
bool has_slot_named(const state::Tables& tables, const Service& service, const std::string& name) {
  const std::string pattern = container_name_pattern(*service.spec.task);
  if (pattern.empty() || !name.starts_with(cut_at(pattern, '#').first)) return false;
  return container_name_in_slot(pattern, 1) == name ||
         std::ranges::any_of(tables.tasks_of_service(service.id), [&](const auto& task) {
           return container_name_in_slot(pattern, task->slot) == name;
         });
}

}  // namespace

std::string slot_name(const Task& task) {
  return container_name_in_slot(container_name_pattern(*task.spec), task.slot);
}

bool holds_slot_name(const Backends& backends, std::span<const Task> local, const Task& task) {
  if (slot_name(task).empty()) return false;
  const state::Tables* const tables = backends.cluster.tables();
  if (!container_runs(task.status) && tables != nullptr && slot_runs_elsewhere(*tables, task))
    return false;
  return std::ranges::none_of(local, [&](const Task& other) {
    // A job has the slots 0 and 1, whose names are equal.
    return other.service_name == task.service_name &&
           (other.slot == task.slot || slot_name(other) == slot_name(task)) &&
           claim_to_name(other) > claim_to_name(task);
  });
}

std::string container_name(const Task& task, bool is_holder) {
  const std::string name = is_holder ? slot_name(task) : "";
  return name.empty() ? full_task_name(task) : name;
}

Labels container_labels(const Task& task, bool is_holder) {
  Labels labels = task.spec->container.labels;
  const std::string swarm = "com.docker.swarm.";
  labels[swarm + "node.id"] = task.node_id.to_string();
  labels[swarm + "service.id"] = task.service_id.to_string();
  labels[swarm + "service.name"] = task.service_name;
  labels[swarm + "task"] = "";
  labels[swarm + "task.id"] = task.id.to_string();
  labels[swarm + "task.name"] = full_task_name(task);
  const std::string compose = "com.docker.compose.";
  if (!is_holder || slot_name(task).empty() || !labels.contains(compose + "project")) return labels;
  // Without these, `docker compose stop` would see no container, and report success.
  labels[compose + "config-hash"] = "";
  labels[compose + "container-number"] = std::to_string(std::max<uint64_t>(task.slot, 1));
  labels[compose + "oneoff"] = "False";
  return labels;
}

Result<std::string> service_with_slot_name(const Backends& backends, std::span<const Task> local,
                                           const std::string& name) {
  std::set<std::string> services;
  for (const Task& task : local) {
    if (slot_name(task) == name && holds_slot_name(backends, local, task))
      services.insert(task.service_name);
  }
  if (const state::Tables* const tables = backends.cluster.tables()) {
    for (const auto& [id, service] : tables->rows<Service>()) {
      if (has_slot_named(*tables, *service, name)) services.insert(service->spec.name);
    }
  }
  if (services.size() <= 1) return services.empty() ? std::string() : *services.begin();
  return invalid("container name " + name + " is ambiguous: services " + *services.begin() +
                 " and " + *services.rbegin() + " have it; use an ID, or change a container_name");
}

}  // namespace es::daemon::api
