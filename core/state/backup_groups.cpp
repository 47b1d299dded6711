#include "core/state/backup_groups.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "core/state/volume_bindings.h"

namespace es::state {

namespace {

// Returns the slots that may write to the copy. The slot 0 stands for all tasks of a service.
std::vector<VolumeClaim> users_of_copy(const Draft& draft, const VolumeCopy& copy) {
  std::vector<VolumeClaim> users = copy.claims;
  for (const Ref<Task>& task : tasks_using(draft, copy))
    users.push_back({task->service_name, task->slot});
  const auto owner = owner_of_kept_volume(copy.name);
  for (const Ref<Service>& service : draft.services()) {
    bool reads = false;
    bool writes = owner && owner->service == service->id;
    for (const Mount& mount : service->spec.task->container.mounts) {
      if (mount.is_volume() && mount.source == copy.name) (mount.read_only ? reads : writes) = true;
    }
    if (writes)
      users.push_back({service->spec.name, 0});
    else if (reads)
      std::erase_if(users,
                    [&](const VolumeClaim& user) { return user.service == service->spec.name; });
  }
  return users;
}

}  // namespace

std::vector<std::vector<Ref<VolumeCopy>>> backup_groups(
    const Tables& tables, const std::vector<Ref<VolumeCopy>>& copies) {
  const Draft draft(tables);
  std::vector<size_t> parents(copies.size());  // a union-find whose roots are the first copies
  std::iota(parents.begin(), parents.end(), 0);
  const auto root_of = [&](size_t number) {
    while (parents[number] != number) number = parents[number];
    return number;
  };
  std::map<std::tuple<NodeId, std::string, uint64_t>, size_t> first_by_user;
  for (size_t number = 0; number < copies.size(); ++number) {
    for (const VolumeClaim& user : users_of_copy(draft, *copies[number])) {
      const auto first =
          first_by_user.try_emplace({copies[number]->node_id, user.service, user.slot}, number)
              .first;
      const size_t own = root_of(number);
      const size_t other = root_of(first->second);
      parents[std::max(own, other)] = std::min(own, other);
    }
  }
  std::vector<std::vector<Ref<VolumeCopy>>> groups(copies.size());
  for (size_t number = 0; number < copies.size(); ++number)
    groups[root_of(number)].push_back(copies[number]);
  std::erase_if(groups, [](const auto& group) { return group.empty(); });
  for (auto& group : groups) std::ranges::sort(group, {}, &VolumeCopy::name);
  return groups;
}

}  // namespace es::state
