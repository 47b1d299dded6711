#include "core/state/prefetch.h"

#include <map>
#include <utility>

#include "core/model/floating_address.h"
#include "core/model/static_address.h"
#include "core/state/affinity.h"

namespace es::state {

namespace {

// A restart is no prefetch: without a leader, its node would start it beside the old task.
bool may_prefetch(const Task& task) {
  return task.desired_state == TaskState::kReady && task.attempt == 0 && task.start_delay.ns == 0;
}

}  // namespace

bool is_prefetch(const Service& service, const Task& old, const Task& successor) {
  if (old.desired_state != TaskState::kRunning || !may_prefetch(successor)) return false;
  if (is_rolling_out(service)) return old.spec_version != successor.spec_version;
  const std::string& image = successor.spec->container.image;
  return image.find('@') != image.npos && image != old.spec->container.image;
}

bool starts_first(const Draft& draft, const Service& service) {
  if (shares_network(draft, service.spec)) return false;
  // The new task would wait for the floating address, which the old one keeps.
  if (service.spec.labels.contains(kFollowLabel) &&
      is_attached_to(*service.spec.task, kHostNetwork))
    return false;
  // The order of a rollback must not give a static address two senders.
  if (service.spec.labels.contains(kAddressesLabel) && may_send_from_static_address(service.spec))
    return false;
  if (is_rolling_out(service)) return service.rollout->handover != Handover::kStopFirst;
  const auto& config = is_in_state(service, UpdateState::kRollbackStarted) ? service.spec.rollback
                                                                           : service.spec.update;
  return config && config->order == UpdateOrder::kStartFirst;
}

std::vector<Prefetch> prefetches_of(const Draft& draft, const Service& service) {
  const bool was_updated = service.previous_spec || service.update_status;
  if (!was_updated || starts_first(draft, service)) return {};
  const std::vector<Ref<Task>> tasks = draft.tasks_of_service(service.id);
  const auto slot_key = [](const Task& task) {
    return std::pair(task.slot, task.slot == 0 ? task.node_id : NodeId());
  };
  std::map<std::pair<uint64_t, NodeId>, Ref<Task>> successors;
  for (const Ref<Task>& task : tasks) {
    if (may_prefetch(*task)) successors[slot_key(*task)] = task;
  }
  std::vector<Prefetch> found;
  for (const Ref<Task>& old : tasks) {
    const auto successor = successors.find(slot_key(*old));
    if (successor != successors.end() && is_prefetch(service, *old, *successor->second))
      found.push_back({old, successor->second});
  }
  return found;
}

}  // namespace es::state
