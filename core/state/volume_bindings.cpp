#include "core/state/volume_bindings.h"

#include <algorithm>

#include "core/model/task_volumes.h"
#include "core/state/affinity.h"
#include "core/state/reservations.h"

namespace es::state {
namespace {

PlaceholderValues values_on(const Draft& draft, const Task& task, NodeId node,
                            const NodeDescription& description) {
  PlaceholderValues values = placeholder_values(task, node, description);
  if (const Ref<Service> service = draft.service(task.service_id))
    values.service_labels = service->spec.labels;
  return values;
}

std::vector<BindSource> sources_on(const Draft& draft, const Task& task, NodeId node,
                                   const NodeDescription& description) {
  if (!has_bind_sources(*task.spec) || has_shared_binds(*task.spec)) return {};
  const PlaceholderValues values = values_on(draft, task, node, description);
  return bind_sources(*task.spec, &values);
}

bool has_bound_copy(const Draft& draft, const std::string& name) {
  return std::ranges::any_of(draft.copies_named(name), [](const Ref<VolumeCopy>& copy) {
    return copy->state == CopyState::kBound;
  });
}

bool is_written_file(const Draft& draft, const Volume& volume) {
  return binds_when_written(volume) &&
         std::ranges::any_of(draft.copies_named(volume.name), [](const Ref<VolumeCopy>& copy) {
           return copy->state == CopyState::kUnbound;
         });
}

}  // namespace

bool has_anonymous_data(const Service& service) {
  const auto& replicated = service.spec.mode.replicated;
  return replicated && replicated->replicas.value_or(1) <= 1 &&
         has_compose_defaults(*service.spec.task);
}

// A volume that is bound stays so, also when its service gets more replicas.
std::vector<std::string> anonymous_data_of(const Draft& draft, const Task& task) {
  std::vector<std::string> names;
  if (!has_compose_defaults(*task.spec) || !keeps_anonymous_volumes(task)) return names;
  const Ref<Service> service = draft.service(task.service_id);
  const bool ties =
      service && service->data_rule != DataRule::kUnset && has_anonymous_data(*service);
  for (const Ref<VolumeCopy>& copy : draft.copies_with_prefix(anonymous_volume_prefix(task))) {
    const bool is_data = copy->state == CopyState::kBound || copy->state == CopyState::kAbandoned ||
                         (ties && copy->state == CopyState::kUnbound);
    if (is_data && may_get_kept_volume(task, copy->name) &&
        std::ranges::count(names, copy->name) == 0)
      names.push_back(copy->name);
  }
  return names;
}

std::vector<Volume> volumes_on(const Draft& draft, const Task& task, NodeId node,
                               const NodeDescription& description) {
  std::vector<Volume> volumes;
  if (mounts_named_volume(*task.spec))
    volumes = named_volumes_of(*task.spec, values_on(draft, task, node, description));
  for (std::string& name : anonymous_data_of(draft, task))
    volumes.push_back({std::move(name), {}, {}});
  return volumes;
}

bool may_be_bound(const Service& service) {
  const ServiceMode& mode = service.spec.mode;
  return !mode.global && !mode.global_job &&
         (mounts_data(*service.spec.task) || has_compose_defaults(*service.spec.task));
}

std::vector<std::string> bindable_volumes(const Draft& draft, const Task& task, NodeId node,
                                          const NodeDescription& description) {
  std::vector<std::string> names;
  for (Volume& volume : volumes_on(draft, task, node, description)) {
    // The options of a mount do not change a volume that exists.
    if ((is_bindable(volume) && !binds_when_written(volume)) ||
        has_bound_copy(draft, volume.name) || is_written_file(draft, volume))
      names.push_back(std::move(volume.name));
  }
  for (BindSource& source : sources_on(draft, task, node, description)) {
    if (source.is_written || has_bound_copy(draft, source.path))
      names.push_back(std::move(source.path));
  }
  return names;
}

std::vector<Ref<Task>> tasks_using(const Draft& draft, const VolumeCopy& copy) {
  const Ref<Node> node = draft.node(copy.node_id);
  if (!node) return {};
  std::vector<Ref<Task>> tasks = draft.tasks_of_node(copy.node_id);
  std::erase_if(tasks, [&](const Ref<Task>& task) {
    if (!holds_reservation(*task)) return true;
    if (copy.is_host_path())
      return std::ranges::count(sources_on(draft, *task, node->id, node->description), copy.name,
                                &BindSource::path) == 0;
    return std::ranges::count(volumes_on(draft, *task, node->id, node->description), copy.name,
                              &Volume::name) == 0;
  });
  return tasks;
}

Ref<VolumeCopy> copy_on(const Draft& draft, const std::string& name, NodeId node) {
  for (const Ref<VolumeCopy>& copy : draft.copies_named(name)) {
    if (copy->node_id == node) return copy;
  }
  return nullptr;
}

Status check_not_replacement(const Draft& draft, const std::string& name, NodeId node) {
  for (const Ref<VolumeCopy>& copy : draft.copies_on(node)) {
    if (copy->replacement == name)
      return conflict("volume " + copy->name + " is being restored from " + name +
                      "; wait for that");
  }
  return {};
}

std::optional<MovePhase> move_phase_of(const Draft& draft, const Task& task) {
  for (const Ref<VolumeCopy>& copy : affinity_copies(draft, task)) {
    if (copy->move && copy->node_id == task.node_id) return copy->move->phase;
  }
  if (!mounts_named_volume(*task.spec) && !has_compose_defaults(*task.spec)) return std::nullopt;
  const Ref<Node> node = draft.node(task.node_id);
  if (!node) return std::nullopt;
  std::optional<MovePhase> phase;
  for (const Volume& volume : volumes_on(draft, task, node->id, node->description)) {
    const Ref<VolumeCopy> copy = copy_on(draft, volume.name, node->id);
    if (copy && !copy->replacement.empty()) return MovePhase::kStopping;
    if (copy && copy->move) phase = std::max(copy->move->phase, phase.value_or(MovePhase()));
  }
  return phase;
}

// Without ages, the last one counts: it replaces an earlier one, or was the volume before a move.
const VolumeMirror* newest_mirror(const VolumeCopy& copy) {
  const auto age = [](const VolumeMirror& one) {
    return one.age_at_loss ? one.age_at_loss->ns : INT64_MAX;
  };
  const VolumeMirror* newest = nullptr;
  for (const VolumeMirror& one : copy.mirrors) {
    if (one.is_complete && !one.is_discarded && (newest == nullptr || age(one) <= age(*newest)))
      newest = &one;
  }
  return newest;
}

Ref<VolumeCopy> sound_copy_of(const Draft& draft, const VolumeCopy& copy) {
  for (const VolumeCopyId id : copy.sound_copies) {
    const Ref<VolumeCopy> kept = draft.find<VolumeCopy>(id);
    if (kept && !kept->is_discarded() && kept->set_aside && kept->set_aside->damage) return kept;
  }
  return nullptr;
}

std::string damage_text(const Draft& draft, const VolumeDamage& damage) {
  return "the disk of " + hostname_of(draft, damage.node) + " " + damage.description;
}

std::string hostname_of(const Draft& draft, NodeId id) {
  const Ref<Node> node = draft.node(id);
  return node ? node->description.hostname : "node " + id.to_string();
}

const std::string& hostname_of(const Draft& draft, const VolumeCopy& copy) {
  const Ref<Node> node = draft.node(copy.node_id);  // the draft or the tables keep it alive
  return node ? node->description.hostname : copy.hostname;
}

}  // namespace es::state
