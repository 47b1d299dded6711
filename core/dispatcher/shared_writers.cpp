#include "core/dispatcher/shared_writers.h"

#include <algorithm>
#include <utility>

#include "core/model/task_volumes.h"
#include "core/placement/filter.h"
#include "core/state/affinity.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"

namespace es::dispatcher {
namespace {

using placement::Filter;
using state::Ref;

// This may say true too often, because the node decides which of its tasks write to shared storage.
bool may_write_to_shared_storage(const state::Tables& tables, const Ref<Service>& service) {
  if (!is_only_replica(service)) return false;
  const auto is_nfs = [&](const Mount& mount) {
    return mount.is_volume() &&
           (Volume{{}, {}, mount.volume.driver.options}.is_nfs() ||
            std::ranges::any_of(tables.copies_named(mount.source),
                                [](const auto& copy) { return copy->traits.is_nfs; }));
  };
  const TaskSpec& spec = *service->spec.task;
  return has_shared_binds(spec) || std::ranges::any_of(spec.container.mounts, is_nfs);
}

bool has_quorum_without(const state::Tables& tables, const state::Liveness& liveness, NodeId node) {
  int votes = 0;
  for (const NodeId id : tables.managers()) {
    if (tables.node(id)->manager)
      votes += id != node && liveness.of(id) != NodeState::kDown ? 1 : -1;
  }
  return votes > 0;
}

// A node that a new leader has not heard of yet counts as up, so that an election changes nothing.
bool has_other_node(const state::Draft& draft, const placement::Candidates& candidates,
                    const Service& service, NodeId node) {
  if (!state::affinity_copies(draft, service.spec).empty()) return false;
  Task next = state::new_task_of(service, {}, {});
  next.slot = 1;
  const placement::Request request = placement::request_without_volumes(draft, next);
  return std::ranges::any_of(candidates.all(), [&](const placement::Candidate& other) {
    // A successor that the node has already must not count against itself.
    return other.node->id != node && other.state != NodeState::kDown &&
           other.node->spec.availability == NodeAvailability::kActive &&
           (other.count_of(service.id) > 0 ||
            !placement::first_failure(request, other, {Filter::kAvailable, Filter::kVolumes}));
  });
}

}  // namespace

bool is_only_replica(const Ref<Service>& service) {
  if (!service || !service->spec.mode.replicated || slot_count_of(service->spec.mode) != 1)
    return false;
  return mounts_named_volume(*service->spec.task) || has_shared_binds(*service->spec.task);
}

void SharedWriters::on_event(const state::Event& event) {
  is_dirty_ = true;
  const auto* const service = std::get_if<state::Altered<Service>>(&event);
  const auto* const copy = std::get_if<state::Altered<VolumeCopy>>(&event);
  if ((service != nullptr &&
       (is_only_replica(service->before) || is_only_replica(service->after))) ||
      (copy != nullptr && copy->object().traits.is_nfs))
    services_.reset();
}

std::vector<NodeId> SharedWriters::update(const state::Tables& tables,
                                          const state::Liveness& liveness) {
  const uint64_t changes = liveness.changes() - liveness.digest_changes();
  const bool has_other_liveness = std::exchange(liveness_changes_, changes) != changes;
  if (!std::exchange(is_dirty_, false) && !has_other_liveness) return {};
  if (!services_) {
    services_.emplace();
    for (const auto& [id, service] : tables.rows<Service>()) {
      if (may_write_to_shared_storage(tables, service)) services_->push_back(id);
    }
  }
  const auto before = std::exchange(irreplaceable_, {});
  if (!services_->empty()) {
    const state::Draft draft(tables);
    const placement::Candidates candidates(draft, liveness);
    for (const ServiceId id : *services_) {
      for (const Ref<Task>& task : tables.tasks_of_service(id)) {
        if (state::holds_reservation(*task) &&
            !(has_quorum_without(tables, liveness, task->node_id) &&
              has_other_node(draft, candidates, *tables.service(id), task->node_id)))
          irreplaceable_[task->node_id].push_back(id);
      }
    }
  }
  std::vector<NodeId> changed;
  for (const auto& [node, services] : before) {
    if (services != irreplaceable_on(node)) changed.push_back(node);
  }
  for (const auto& [node, services] : irreplaceable_) {
    if (!before.contains(node)) changed.push_back(node);
  }
  return changed;
}

std::vector<ServiceId> SharedWriters::irreplaceable_on(NodeId node) const {
  const auto found = irreplaceable_.find(node);
  return found == irreplaceable_.end() ? std::vector<ServiceId>() : found->second;
}

}  // namespace es::dispatcher
