#include "core/placement/data_group.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>

#include "core/base/text.h"
#include "core/model/host_path.h"
#include "core/model/limits.h"
#include "core/model/task_volumes.h"
#include "core/placement/filter.h"
#include "core/placement/shared_data.h"
#include "core/state/affinity.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::placement {

namespace {

using state::Ref;

// Bounds the work for one placement. Further services follow their own volumes, as without a group.
constexpr size_t kMaxGroupServices = 64;

// Returns true if the service must be with its data, whatever its defaults are.
bool is_tied_by_data(const state::Draft& draft, const Service& service) {
  const auto& replicated = service.spec.mode.replicated;
  return is_guest(*service.spec.task) || (replicated && state::has_affinity(draft, service.spec)) ||
         (state::may_be_bound(service) && (!replicated || replicated->replicas.value_or(1) <= 1));
}

// An affinity ties services together as a volume does.
std::vector<BindSource> ties_of(const state::Draft& draft, state::NamedSpec service) {
  std::vector<BindSource> all = node_local_data(service.spec);
  for (std::string& key : state::affinity_keys(draft, service))
    all.push_back({std::move(key), true});
  return all;
}

struct Group {
  std::vector<Ref<Service>> others;
  std::vector<BindSource> ties;    // of all, by ties_of()
  std::vector<BindSource> places;  // of all, by shared_places()
};

// Returns the services as they will be after the releases that are updating; a new one has no ID.
std::vector<Ref<Service>> upcoming_services(const state::Draft& draft) {
  std::vector<Ref<Service>> all = draft.services();
  for (const Ref<StackRelease>& release : draft.all<StackRelease>()) {
    if (release->phase != ReleasePhase::kUpdating) continue;
    for (size_t i = 0; i < release->services.size(); ++i) {
      const ServiceSpec& spec = release->services[i];
      const Ref<Service> present = draft.service_by_name(spec.name);
      Service next = present ? *present : Service();
      next.spec = spec;
      if (release->plans[i].is_spread) next.data_rule = DataRule::kSpread;
      (present ? *std::ranges::find(all, present->id, &Service::id) : all.emplace_back()) =
          std::make_shared<const Service>(std::move(next));
    }
  }
  return all;
}

enum class View { kPresent, kUpcoming };

Group group_of(const state::Draft& draft, const Service& service, const Task& task, View view) {
  Group group{{}, {}, shared_places(service, *task.spec)};
  if (is_tied_by_data(draft, service)) group.ties = ties_of(draft, task);
  if (group.ties.empty() && group.places.empty()) return group;
  const std::vector<Ref<Service>> all =
      view == View::kUpcoming ? upcoming_services(draft) : draft.services();
  std::vector<Ref<Service>>& others = group.others;
  for (size_t known = SIZE_MAX; std::exchange(known, others.size()) != others.size();) {
    for (const Ref<Service>& other : all) {
      if (other->id == service.id || others.size() == kMaxGroupServices ||
          std::ranges::contains(others, other))
        continue;
      std::vector<BindSource> ties =
          is_tied_by_data(draft, *other) ? ties_of(draft, other->spec) : std::vector<BindSource>();
      std::vector<BindSource> places = shared_places(*other, *other->spec.task);
      const auto is_linked = [&] {
        return overlap(group.ties, ties) || overlap(group.places, places);
      };
      // Services that are pinned to different boards each mean the directories of their own board.
      if (is_linked() && are_pinned_apart(draft, *task.spec, *other->spec.task)) {
        places.clear();
        std::erase_if(ties, [](const BindSource& one) { return one.path.starts_with('/'); });
      }
      if (!is_linked()) continue;
      others.push_back(other);
      group.ties.append_range(ties);
      group.places.append_range(places);
    }
  }
  return group;
}

// A release updates a guest after its owner, which must already go where the new version can run.
Service upcoming_version_of(const state::Draft& draft, Service service) {
  if (!is_guest(*service.spec.task)) return service;
  for (const Ref<StackRelease>& release : draft.all<StackRelease>()) {
    if (release->phase != ReleasePhase::kUpdating) continue;
    const auto next = std::ranges::find(release->services, service.spec.name, &ServiceSpec::name);
    if (next != release->services.end()) service.spec = *next;
  }
  return service;
}

// Returns why the node could not run the whole group; empty if it could.
std::string misfit_of(const state::Draft& draft, const Task& own,
                      const std::vector<Ref<Service>>& group, Candidate candidate) {
  const auto add = [&](Task task) {
    task.node_id = candidate.node->id;
    task.status.state = TaskState::kAssigned;
    candidate.drafted.add(task);
  };
  add(own);
  for (const Ref<Service>& service : group) {
    Task task = state::new_task_of(upcoming_version_of(draft, *service), {}, {});
    task.slot = 1;
    task.desired_state = TaskState::kRunning;
    const Request request = request_for(draft, task);
    if (const auto failed = first_failure(request, candidate, {Filter::kVolumes}))
      return candidate.node->description.hostname + " " +
             why_ineligible(*failed, request, candidate);
    add(task);
  }
  return {};
}

// Keeps those of `passing` that are wanted, if any is.
template <class IsWanted>
void prefer(std::vector<size_t>& passing, IsWanted is_wanted) {
  if (std::ranges::any_of(passing, is_wanted)) std::erase_if(passing, std::not_fn(is_wanted));
}

// Replicas that share a node choose one with room for them all, if there is one.
void prefer_room_for_replicas(const Service& own, const std::vector<Ref<Service>>& group,
                              const Task& task, const Candidates& candidates,
                              std::vector<size_t>& passing) {
  Resources needed;
  const auto add_replicas = [&](const Service& service) {
    const uint64_t count = std::min<uint64_t>(slot_count_of(service.spec.mode), kMaxTasksPerNode);
    for (uint64_t i = 0; i < count; ++i)
      state::add(needed, service.spec.task->resources.reservations);
  };
  add_replicas(own);
  for (const Ref<Service>& service : group) add_replicas(*service);
  prefer(passing,
         [&](size_t i) { return state::fits(candidates.all()[i].room_for(task), {}, needed); });
}

// Returns true if a task that cannot run at `home` may choose another node for the services that
// share its network. It does not if the obstacle is likely to pass.
bool may_move_group(const state::Draft& draft, const Task& task, const Candidate& home) {
  if (task.job_iteration || !state::shares_network(draft, task) || !home.is_available())
    return false;
  // Replicas that fit on no node together would move the group for ever, and anonymous volumes stay behind.
  for (const Ref<Service>& member : state::affinity_group(draft, task)) {
    if (slot_count_of(member->spec.mode) > 1) return false;
    for (const Ref<Task>& one : draft.tasks_of_service(member->id)) {
      if (one->node_id == home.node->id && one->status.container.has_kept_volumes) return false;
    }
  }
  const Request request = request_for(draft, task);
  if (!first_failure(request, home)) return true;  // The sources of its bind mounts are elsewhere.
  return std::ranges::none_of(draft.tasks_of_service(task.service_id), [&](const Ref<Task>& old) {
    return old->slot == task.slot && old->node_id == home.node->id &&
           fits_in_place_of(draft, task, *old);
  });
}

// Returns "HOSTNAME, which …".
std::string why_not_on(const state::Draft& draft, const Task& task, const Candidate& home) {
  const Request request = request_for(draft, task);
  return home.node->description.hostname + ", which " +
         why_ineligible(first_failure(request, home).value_or(Filter::kVolumes), request, home);
}

// Returns no node if the service has no data.
NodeId node_with_data_of(const state::Draft& draft, const Service& service) {
  for (const BindSource& one : node_local_data(*service.spec.task)) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(one.path)) {
      if (copy->state == CopyState::kBound && copy->has_claim({service.spec.name, 1}))
        return copy->node_id;
    }
  }
  const Ref<Task> last = task_with_kept_volumes(draft, service.id);
  return last ? last->node_id : NodeId();
}

std::set<NodeId> nodes_with_copies(const state::Draft& draft, const std::vector<BindSource>& data) {
  std::set<NodeId> nodes;
  for (const BindSource& one : data) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(one.path)) {
      if (copy->state == CopyState::kBound)
        nodes.insert(copy->move ? copy->move->to : copy->node_id);
    }
  }
  return nodes;
}

// A task that an update is about to replace holds no other, unless it has anonymous volumes or mounts their
// data already. Two services that begin to share data would else each go to the other's old node.
std::set<NodeId> nodes_that_hold(const state::Draft& draft, const Service& other, const Task& task,
                                 const std::vector<BindSource>& own_places) {
  return nodes_of(draft, other, [&](const Task& one) {
    return one.spec->container.mounts == other.spec.task->container.mounts ||
           one.status.container.has_kept_volumes || shares_data(*one.spec, *task.spec) ||
           overlap(shared_places(other, *one.spec), own_places);
  });
}

// A release gives its services their turns one after another. The first would bind a new volume
// anywhere, and a later one, which has other data or constraints, could then run nowhere. This is only a
// preference, because the tasks that the release will replace still hold their room.
void prefer_upcoming_group(const state::Draft& draft, const Service& service, const Task& task,
                           const Candidates& candidates, std::vector<size_t>& passing) {
  const auto is_updating = [](const Ref<StackRelease>& one) {
    return one->phase == ReleasePhase::kUpdating;
  };
  if (passing.size() < 2 || std::ranges::none_of(draft.all<StackRelease>(), is_updating)) return;
  const Group group = group_of(draft, service, task, View::kUpcoming);
  if (group.others.empty()) return;
  std::set<NodeId> with_data = nodes_with_copies(draft, group.ties);
  std::set<NodeId> with_tasks;
  for (const Ref<Service>& other : group.others) {
    if (other->id.empty()) continue;
    if (const Ref<Task> last = task_with_kept_volumes(draft, other->id))
      with_data.insert(last->node_id);
    if (other->spec.task == draft.service(other->id)->spec.task)
      with_tasks.insert_range(nodes_of(draft, *other));
  }
  for (const std::set<NodeId>* nodes : {&with_data, &with_tasks})
    prefer(passing, [&](size_t i) { return nodes->contains(candidates.all()[i].node->id); });
  prefer(passing, [&](size_t i) {
    return misfit_of(draft, task, group.others, candidates.all()[i]).empty();
  });
}

// A release starts an owner before it makes an existing service its guest. Elsewhere than on the node
// with that service's data, the owner could bind a volume, and the two would never meet.
std::string keep_with_future_guests(const state::Draft& draft, const Task& owner,
                                    const Candidates& candidates, std::vector<size_t>& passing) {
  for (const Ref<StackRelease>& release : draft.all<StackRelease>()) {
    if (release->phase != ReleasePhase::kUpdating) continue;
    for (const ServiceSpec& next : release->services) {
      if (!is_guest(*next.task) || network_owner_of(*next.task) != owner.service_name) continue;
      const Ref<Service> guest = draft.service_by_name(next.name);
      if (!guest || network_owner_of(*guest->spec.task) == owner.service_name) continue;
      const auto index = candidates.index_of(node_with_data_of(draft, *guest));
      if (!index) continue;
      std::erase_if(passing, [&](size_t i) { return i != *index; });
      if (!passing.empty()) continue;
      return "it must share a node with " + next.name + " on " +
             why_not_on(draft, owner, candidates.all()[*index]);
    }
  }
  return {};
}

}  // namespace

Ref<Task> task_with_kept_volumes(const state::Draft& draft, ServiceId service) {
  Ref<Task> last;
  for (const Ref<Task>& one : draft.tasks_of_service(service)) {
    if (!one->status.container.has_kept_volumes) continue;
    if (!last || creation_index(*one) > creation_index(*last)) last = one;
  }
  return last;
}

std::string keep_with_group(const state::Draft& draft, const Task& task,
                            const Candidates& candidates, std::vector<size_t>& passing) {
  const Ref<Service> service = draft.service(task.service_id);
  if (!service || candidates.all().size() < 2) return {};
  if (std::string why = keep_with_future_guests(draft, task, candidates, passing); !why.empty())
    return why;
  const auto [group, data, places] = group_of(draft, *service, task, View::kPresent);
  if (group.empty() && !(is_tied_by_data(draft, *service) && state::has_affinity(draft, task))) {
    prefer_upcoming_group(draft, *service, task, candidates, passing);
    return {};
  }

  // A node that takes no tasks holds nobody else, or a release would not free a slot.
  std::set<size_t> homes;
  const auto add_homes = [&](const std::set<NodeId>& nodes) {
    for (const NodeId node : nodes) {
      if (const auto index = candidates.index_of(node);
          index && candidates.all()[*index].is_available())
        homes.insert(*index);
    }
  };
  add_homes(nodes_with_copies(draft, data));
  std::vector<std::string> names;
  const std::vector<BindSource> own_places = shared_places(*service, *task.spec);
  for (const Ref<Service>& other : group) {
    if (names.size() < 4) names.push_back(other->spec.name);
    add_homes(nodes_that_hold(draft, *other, task, own_places));
  }
  // The first replica of a reader chooses for the others, and for a writer that is yet to come.
  if (homes.empty() && !is_tied_by_data(draft, *service)) add_homes(nodes_of(draft, *service));
  if (const auto index = candidates.index_of(state::affinity_node(draft, task))) {
    homes = {*index};
    if (std::ranges::count(passing, *index) == 0 &&
        may_move_group(draft, task, candidates.all()[*index]))
      homes.clear();
  }
  std::string misfit;
  std::erase_if(passing, [&](size_t i) {
    return homes.empty() ? !(misfit = misfit_of(draft, task, group, candidates.all()[i])).empty()
                         : !homes.contains(i);
  });
  prefer_upcoming_group(draft, *service, task, candidates, passing);
  if (passing.size() > 1) prefer_room_for_replicas(*service, group, task, candidates, passing);
  if (!passing.empty()) return {};
  const std::string shared =
      (state::has_affinity(draft, task) ? "it must share a node with " : "it shares data with ") +
      joined_with(names, ", ");
  if (homes.empty()) return shared + ", and no node can run them all: " + misfit;
  return shared + " on " + why_not_on(draft, task, candidates.all()[*homes.begin()]);
}

bool shares_data(const TaskSpec& first, const TaskSpec& second) {
  return overlap(node_local_data(first), node_local_data(second));
}

std::vector<BindSource> sources_of_group(const state::Draft& draft, const Task& task) {
  std::vector<BindSource> sources = host_paths_of(*task.spec);
  const Ref<Service> service = draft.service(task.service_id);
  if (!service) return sources;
  for (const Ref<Service>& other : group_of(draft, *service, task, View::kUpcoming).others)
    sources.append_range(host_paths_of(*other->spec.task));
  return sources;
}

}  // namespace es::placement
