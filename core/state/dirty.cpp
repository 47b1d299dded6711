#include "core/state/dirty.h"

#include <algorithm>

#include "core/state/constraint.h"

namespace es::state {

namespace {

// The cluster may have chosen the port of the task.
bool has_port(const PublishedPort& wanted, const PublishedPort& port) {
  PublishedPort chosen = port;
  if (port.published >= kFirstHostPort && port.published <= kLastHostPort && wanted.published == 0)
    chosen.published = 0;
  return chosen == wanted;
}

}  // namespace

bool is_dirty(const Service& service, const Task& task, const Node* node) {
  const Shared<TaskSpec>& wanted = service.spec.task;
  if (service.spec_version == task.spec_version) return false;
  if (!std::ranges::equal(host_ports_of(service.spec), task.host_ports, has_port)) return true;
  if (service.spec.labels.contains(kUnpackedLabel) && !task.is_unpacked) return true;
  if (wanted == task.spec) return false;
  TaskSpec adapted = *task.spec;
  // A task that has its image does not need a new login.
  if (task.status.state >= TaskState::kReady) adapted.container.login = wanted->container.login;
  if (node && meets_constraints(wanted->placement.constraints, *node))
    adapted.placement = wanted->placement;
  return !(adapted == *wanted);
}

}  // namespace es::state
