#include "core/agent/local_tasks.h"

#include <algorithm>

namespace es::agent {

namespace {

// A task that has ended is only history, and uses none of the node's resources.
bool holds_resources(const LocalTask& local) {
  return !is_terminal(local.status.state) || owns_process(local.container);
}

}  // namespace

// The scheduler has already checked this, but the node rejects tasks that would overcommit it.
std::optional<std::string> LocalTasks::admission_error(const Task& task,
                                                       const Resources& offer) const {
  const auto task_count = std::count_if(assigned.begin(), assigned.end(), [](const auto& known) {
    return holds_resources(known.second);
  });
  if (static_cast<size_t>(task_count) + terminating.size() >= kMaxTasks) {
    return "the node has reached its limit of " + std::to_string(kMaxTasks) + " tasks";
  }
  int64_t memory_bytes = task.spec->resources.reservations.memory_bytes;
  int64_t cpu_nano = task.spec->resources.reservations.cpu_nano;
  std::map<std::string, int64_t> generic = task.spec->resources.reservations.generic;
  const auto count = [&](const Resources& reserved) {
    memory_bytes += reserved.memory_bytes;
    cpu_nano += reserved.cpu_nano;
    for (const auto& [kind, reserved_count] : reserved.generic) generic[kind] += reserved_count;
  };
  for (const auto& [id, local] : assigned) {
    if (holds_resources(local)) count(local.task.spec->resources.reservations);
  }
  for (const auto& [id, container] : terminating) {
    if (id != task.id) count(container.reservations);
  }
  const Resources& requested = task.spec->resources.reservations;
  if (requested.memory_bytes > 0 && memory_bytes > offer.memory_bytes) {
    return "memory reservations would reach " + std::to_string(memory_bytes) + " bytes of the " +
           std::to_string(offer.memory_bytes) + " that the node offers";
  }
  if (requested.cpu_nano > 0 && cpu_nano > offer.cpu_nano) {
    return "CPU reservations would reach " + std::to_string(cpu_nano) + " nano-CPUs of the " +
           std::to_string(offer.cpu_nano) + " that the node offers";
  }
  for (const auto& [kind, wanted] : requested.generic) {
    const auto offered = offer.generic.find(kind);
    const int64_t capacity = offered == offer.generic.end() ? 0 : offered->second;
    if (wanted > 0 && generic[kind] > capacity) {
      return "reservations of " + kind + " would reach " + std::to_string(generic[kind]) +
             " of the " + std::to_string(capacity) + " that the node offers";
    }
  }
  return std::nullopt;
}

// A container that was found without a record may have any volume open.
bool LocalTasks::has_open(const std::string& volume, bool only_if_stopping) const {
  const auto mounts = [&](const std::vector<std::string>& names) {
    return std::ranges::count(names, volume) > 0;
  };
  return std::ranges::any_of(
             terminating,
             [&](const auto& one) { return !one.second.volumes || mounts(*one.second.volumes); }) ||
         std::ranges::any_of(assigned, [&](const auto& one) {
           const LocalTask& local = one.second;
           return mounts(local.volumes) &&
                  (only_if_stopping ? local.container == ContainerPhase::kStopping
                                    : owns_process(local.container));
         });
}

bool LocalTasks::has_only_stopped_predecessors(const LocalTask& local) const {
  const Task& task = local.task;
  if (local.container != ContainerPhase::kPrepared || task.desired_state != TaskState::kReady ||
      task.start_delay.ns > 0)
    return false;
  bool has_one = false;
  for (const auto& [id, other] : assigned) {
    if (id == task.id || other.task.service_id != task.service_id || other.task.slot != task.slot)
      continue;
    if (!is_terminal(other.status.state) || owns_process(other.container)) return false;
    // A task whose end the leader knew is history, and says nothing about the slot's last task.
    has_one = has_one || (!other.reported && other.task.desired_state == TaskState::kShutdown &&
                          !is_terminal(other.task.status.state) &&
                          !other.status.container.container_id.empty());
  }
  return has_one;
}

const DeviceMapping* LocalTasks::taken_device(const DeviceInventory& present,
                                              const DeviceList& wanted) const {
  for (const auto& [id, other] : assigned) {
    if (!owns_process(other.container)) continue;
    if (const auto* taken = contested_device(present, wanted, other.devices.named)) return taken;
  }
  // A container that was found without a record may have any device open.
  for (const auto& [id, other] : terminating) {
    const DeviceList& held = other.volumes ? other.devices : wanted;
    if (const auto* taken = contested_device(present, wanted, held)) return taken;
  }
  return nullptr;
}

bool LocalTasks::has_unclaimed() const {
  return std::ranges::any_of(terminating,
                             [](const auto& one) { return one.second.unclaimed.has_value(); });
}

bool LocalTasks::has_processes() const {
  return !terminating.empty() || std::ranges::any_of(assigned, [](const auto& one) {
    return owns_process(one.second.container);
  });
}

}  // namespace es::agent
