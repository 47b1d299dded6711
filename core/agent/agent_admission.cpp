// Agent: checks whether one more task fits.

#include <algorithm>

#include "core/agent/agent.h"

namespace es::agent {

namespace {

// A task that has ended is only history, and uses none of the node's resources.
bool holds_resources(const LocalTask& local) {
  return !is_terminal(local.status.state) || owns_process(local.container);
}

}  // namespace

// The scheduler has already checked this, but the node rejects tasks that would overcommit it.
std::optional<std::string> Agent::admission_error(const Task& task) const {
  const auto task_count = std::count_if(tasks_.begin(), tasks_.end(), [](const auto& known) {
    return holds_resources(known.second);
  });
  if (static_cast<size_t>(task_count) + terminating_.size() >= kMaxTasks) {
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
  for (const auto& [id, local] : tasks_) {
    if (holds_resources(local)) count(local.task.spec->resources.reservations);
  }
  for (const auto& [id, container] : terminating_) {
    if (id != task.id) count(container.reservations);
  }
  const Resources& requested = task.spec->resources.reservations;
  const Resources& offer = node_.resources;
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

}  // namespace es::agent
