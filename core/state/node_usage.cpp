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
  expected_memory_bytes += sign * state::expected_memory_bytes(*task.spec);
  const auto it = service_counts.try_emplace(task.service_id).first;
  if ((it->second += sign) == 0) service_counts.erase(it);
}

}  // namespace es::state
