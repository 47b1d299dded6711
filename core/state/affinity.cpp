#include "core/state/affinity.h"

#include <algorithm>

#include "core/model/shared_volume.h"
#include "core/model/task_volumes.h"
#include "core/state/constraint.h"
#include "core/state/new_task.h"
#include "core/state/releases.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::state {

namespace {

bool is_shared_volume(const Mount& mount) {
  return mount.is_volume() && !mount.source.empty() && !mount.source.contains("{{") &&
         gathers_tasks(mount);
}

// Before DataRule existed, only a release with several replicas and no affinity shows `spread: true`.
bool is_spread(const Draft& draft, const Service& service) {
  if (service.data_rule != DataRule::kUnset) return service.data_rule == DataRule::kSpread;
  const auto releases = releases_of(draft, label_value(service.spec.labels, kStackLabel));
  return !releases.empty() && std::ranges::any_of(releases.back()->services, [&](const auto& spec) {
    return spec.name == service.spec.name && slot_count_of(spec.mode) > 1;
  });
}

// A task that a new constraint sends away is no home for its successor. Its anonymous volumes hold it.
bool must_leave(const Draft& draft, const Service& service, const Task& task) {
  const Ref<Node> node = draft.node(task.node_id);
  return node && !task.status.container.has_kept_volumes &&
         !meets_constraints(service.spec.task->placement.constraints, *node);
}

}  // namespace

bool has_implied_affinity(const Draft& draft, NamedSpec member) {
  const TaskSpec& spec = member.spec;
  if (spec.container.mounts.empty() || !has_compose_defaults(spec) ||
      spec.container.labels.contains(kAffinityLabel))
    return false;
  const Ref<Service> service = draft.service_by_name(member.name);
  const uint64_t count =
      service && service->spec.mode.replicated ? slot_count_of(service->spec.mode) : 0;
  const uint64_t limit = spec.placement.max_replicas;
  return count > 1 && (limit == 0 || limit >= count) && !is_spread(draft, *service) &&
         (std::ranges::any_of(node_local_data(spec), &BindSource::is_written) ||
          std::ranges::any_of(spec.container.mounts, is_shared_volume));
}

bool shares_network(const Draft& draft, NamedSpec service) {
  return is_guest(service.spec) || !draft.guests_of(service.name).empty();
}

std::vector<std::string> affinity_keys(const Draft& draft, NamedSpec service) {
  std::vector<std::string> keys;
  const Labels& labels = service.spec.container.labels;
  if (labels.contains(kAffinityLabel)) keys.push_back("=" + labels.at(kAffinityLabel));
  if (has_implied_affinity(draft, service)) keys.push_back("=" + service.name);
  if (shares_network(draft, service))
    keys.push_back("@" +
                   (is_guest(service.spec) ? std::string(network_owner_of(labels)) : service.name));
  return keys;
}

std::vector<Ref<Service>> affinity_group(const Draft& draft, NamedSpec member) {
  std::vector<std::string> keys = affinity_keys(draft, member);
  const auto is_known = [&](const std::string& key) { return std::ranges::count(keys, key) > 0; };
  std::vector<Ref<Service>> group;
  for (size_t key_count = 0; key_count != keys.size();) {
    key_count = keys.size();
    group.clear();
    for (const Ref<Service>& one : draft.services()) {
      if (one->spec.mode.global || one->spec.mode.global_job) continue;
      const std::vector<std::string> own = affinity_keys(draft, one->spec);
      if (std::ranges::none_of(own, is_known)) continue;
      group.push_back(one);
      std::ranges::remove_copy_if(own, std::back_inserter(keys), is_known);
    }
  }
  return group;
}

std::vector<Ref<VolumeCopy>> affinity_copies(const Draft& draft, NamedSpec member) {
  std::vector<Ref<VolumeCopy>> found;
  for (const Ref<Service>& service : affinity_group(draft, member)) {
    Task task = new_task_of(*service, {}, {});
    std::vector<std::string> names = bindable_volumes(draft, task, {}, {});
    task.slot = 1;
    std::ranges::move(anonymous_data_of(draft, task), std::back_inserter(names));
    for (const std::string& name : names) {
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

NodeId affinity_node(const Draft& draft, NamedSpec member) {
  if (const auto copies = affinity_copies(draft, member); !copies.empty())
    return copies.front()->node_id;
  const std::vector<Ref<Service>> group = affinity_group(draft, member);
  const bool has_guest =
      std::ranges::any_of(group, [](const Ref<Service>& one) { return is_guest(*one->spec.task); });
  const auto precedes = [&](const Task& a, const Task& b) {
    if (!has_guest) return creation_index(a) < creation_index(b);
    return std::pair(!a.job_iteration, creation_index(a)) >
           std::pair(!b.job_iteration, creation_index(b));
  };
  Ref<Task> first;
  for (const Ref<Service>& service : group) {
    for (const Ref<Task>& task : draft.tasks_of_service(service->id)) {
      if (!holds_reservation(*task) || task->desired_state > TaskState::kComplete) continue;
      if (has_guest && !has_affinity(draft, *task)) continue;  // An update is about to replace it.
      if (must_leave(draft, *service, *task)) continue;
      if (!first || precedes(*task, *first)) first = task;
    }
  }
  return first ? first->node_id : NodeId();
}

}  // namespace es::state
