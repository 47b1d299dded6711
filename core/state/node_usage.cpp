#include "core/state/node_usage.h"

#include "core/state/reservations.h"

namespace es::state {

void NodeUsage::count(const Task& task, int sign) {
  if (!holds_reservation(task)) return;
  (sign > 0 ? state::add : state::subtract)(reserved, task.spec->resources.reservations);
  held_count += sign;
  if (task.may_resume()) disconnected_count += sign;
  for (const PublishedPort& port : task.host_ports) {
    const auto it = host_ports.try_emplace(key_of(port)).first;
    if ((it->second += sign) == 0) host_ports.erase(it);
  }
  if (task.desired_state > TaskState::kComplete) return;
  task_count += sign;
  const int64_t specified_bytes = sign * state::expected_memory_bytes(*task.spec);
  specified_memory_bytes += specified_bytes;
  if (task.spec->resources.reservations.memory_bytes <= 0) {
    Unreserved& tasks = unreserved[task.service_id];
    tasks.count += sign;
    tasks.guessed_bytes += specified_bytes;
    if (tasks.count == 0 && tasks.guessed_bytes == 0) unreserved.erase(task.service_id);
  }
  const auto it = service_counts.try_emplace(task.service_id).first;
  if ((it->second += sign) == 0) service_counts.erase(it);
}

int64_t NodeUsage::expected_memory_bytes(const Cluster* cluster) const {
  int64_t bytes = specified_memory_bytes;
  if (cluster == nullptr || cluster->peaks.empty()) return bytes;
  for (const auto& [service, tasks] : unreserved) {
    if (const ServicePeak* const peak = find_peak(cluster->peaks, service))
      bytes += tasks.count * peak->memory_bytes - tasks.guessed_bytes;
  }
  return bytes;
}

}  // namespace es::state
