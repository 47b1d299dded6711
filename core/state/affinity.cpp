#include "core/state/affinity.h"

#include <algorithm>

#include "core/state/new_task.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::state {

std::vector<Ref<Service>> affinity_group(const Draft& draft, const TaskSpec& spec) {
  if (!has_affinity(spec)) return {};
  std::vector<Ref<Service>> group = draft.services();
  std::erase_if(group, [&](const Ref<Service>& one) {
    const TaskSpec& other = *one->spec.task;
    return one->spec.mode.global || one->spec.mode.global_job || !has_affinity(other) ||
           other.container.labels.at(kAffinityLabel) != spec.container.labels.at(kAffinityLabel);
  });
  return group;
}

std::vector<Ref<VolumeCopy>> affinity_copies(const Draft& draft, const TaskSpec& spec) {
  std::vector<Ref<VolumeCopy>> found;
  for (const Ref<Service>& service : affinity_group(draft, spec)) {
    for (const std::string& name : bindable_volumes(draft, new_task_of(*service, {}, {}), {}, {})) {
      const std::vector<Ref<VolumeCopy>> copies = draft.copies_named(name);
      for (const Ref<VolumeCopy>& copy : copies) {
        if ((copy->state == CopyState::kBound || copy->state == CopyState::kUnbound) &&
            (copies.size() == 1 || copy->has_claim({service->spec.name, 1})))
          found.push_back(copy);
      }
    }
  }
  return found;
}

NodeId affinity_node(const Draft& draft, const TaskSpec& spec) {
  if (const auto copies = affinity_copies(draft, spec); !copies.empty())
    return copies.front()->node_id;
  Ref<Task> oldest;
  for (const Ref<Service>& service : affinity_group(draft, spec)) {
    for (const Ref<Task>& task : draft.tasks_of_service(service->id)) {
      // The index of a task that this draft creates is 0, and wraps around.
      if (holds_reservation(*task) && task->desired_state <= TaskState::kComplete &&
          (!oldest || task->meta.created_index - 1 < oldest->meta.created_index - 1))
        oldest = task;
    }
  }
  return oldest ? oldest->node_id : NodeId();
}

}  // namespace es::state
