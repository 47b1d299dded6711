#include "core/placement/shared_data.h"

#include <algorithm>
#include <ranges>

#include "core/base/text.h"
#include "core/model/shared_volume.h"
#include "core/model/task_volumes.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::placement {

namespace {

constexpr std::string_view kSharedMemory = "/dev/shm";
constexpr size_t kMaxNamedPlaces = 8;

bool covers(const BindSource& outer, const BindSource& inner) {
  if (!is_within(inner.path, outer.path)) return false;
  return outer.is_written || outer.path == inner.path || is_within(outer.path, kSharedMemory) ||
         !(is_system_path(outer.path) || is_in_system_directory(outer.path));
}

bool follows_the_rule(const Service& service, const TaskSpec& spec) {
  const ServiceMode& mode = service.spec.mode;
  const uint64_t limit = spec.placement.max_replicas;
  return has_compose_defaults(spec) && !mode.global && !mode.global_job &&
         service.data_rule != DataRule::kSpread && (limit == 0 || limit >= slot_count_of(mode));
}

// Many files mount /etc/localtime or /lib/modules without `:ro`, and no program writes there.
bool belongs_to_each_board(const std::string& path) {
  return path.ends_with(".sock") || (is_in_system_directory(path) && path != "/etc") ||
         (is_system_file(path) && !is_system_path(path));
}

// `stack run` copies a service without tasks, and has only one container.
bool is_template(const Service& service) {
  return service.spec.mode.replicated && slot_count_of(service.spec.mode) == 0;
}

std::string make_global(const Service& service) {
  return std::string("add `deploy: {mode: ") +
         (service.spec.mode.replicated_job ? "global-job" : "global") +
         "}`, under a new name if it exists";
}

}  // namespace

std::set<NodeId> nodes_of(const state::Draft& draft, const Service& service,
                          const std::function<bool(const Task&)>& counts) {
  std::set<NodeId> nodes;
  for (const state::Ref<Task>& task : draft.tasks_of_service(service.id)) {
    if (state::holds_reservation(*task) && task->desired_state <= TaskState::kComplete &&
        (!counts || counts(*task)))
      nodes.insert(task->node_id);
  }
  return nodes;
}

bool overlap(const std::vector<BindSource>& first, const std::vector<BindSource>& second) {
  return std::ranges::any_of(first, [&](const BindSource& a) {
    return std::ranges::any_of(second, [&](const BindSource& b) {
      return (a.is_written || b.is_written) && (covers(a, b) || covers(b, a));
    });
  });
}

std::vector<BindSource> shared_places(const Service& service, const TaskSpec& spec) {
  if (spec.container.mounts.empty() || !follows_the_rule(service, spec)) return {};
  const bool has_own_paths = !has_shared_binds(spec);
  std::vector<BindSource> places = has_own_paths ? host_paths_of(spec) : std::vector<BindSource>();
  for (const Mount& mount : spec.container.mounts) {
    if (mount.source.empty() || mount.source.contains("{{")) continue;
    if (!mount.is_volume()) {
      std::string path = normalized_path(mount.source);
      if (has_own_paths && is_within(path, kSharedMemory))
        places.push_back({std::move(path), !mount.read_only});
      continue;
    }
    if (gathers_tasks(mount)) places.push_back({mount.source, !mount.read_only});
  }
  std::erase_if(places, [](const BindSource& one) { return belongs_to_each_board(one.path); });
  return places;
}

bool are_pinned_apart(const state::Draft& draft, const TaskSpec& first, const TaskSpec& second) {
  if (first.placement.constraints.empty() || second.placement.constraints.empty()) return false;
  bool has_first = false;
  bool has_second = false;
  for (const state::Ref<Node>& node : draft.nodes()) {
    const bool suits_first = state::meets_constraints(first.placement.constraints, *node);
    const bool suits_second = state::meets_constraints(second.placement.constraints, *node);
    if (suits_first && suits_second) return false;
    has_first = has_first || suits_first;
    has_second = has_second || suits_second;
  }
  return has_first && has_second;
}

SharedData::SharedData(const state::Draft& draft) : draft_(draft) {
  if (draft.count<Node>() < 2) return;
  for (const state::Ref<Service>& service : draft.services()) {
    std::vector<BindSource> places = shared_places(*service, *service->spec.task);
    if (!places.empty()) members_.push_back({service, std::move(places)});
  }
}

// Data that binds no task is where its writer runs.
std::set<NodeId> SharedData::nodes_with(const std::string& place, const Service* writer) const {
  std::set<NodeId> nodes;
  for (const state::Ref<VolumeCopy>& copy : draft_.copies_named(place)) {
    if (copy->state == CopyState::kBound) nodes.insert(copy->move ? copy->move->to : copy->node_id);
  }
  return nodes.empty() && writer != nullptr ? nodes_of(draft_, *writer) : nodes;
}

// Returns what other services write in these places, except on nodes from which the user keeps the
// service: `partial_views` reports that.
SharedData::Locations SharedData::locate(const Service& service,
                                         const std::vector<BindSource>& places) const {
  const std::vector<std::string>& constraints = service.spec.task->placement.constraints;
  const auto is_excluded = [&](NodeId id) {
    const state::Ref<Node> node = draft_.node(id);
    return !node || !state::meets_constraints(constraints, *node);
  };
  Locations found;
  for (const Member& other : members_) {
    if (other.service->spec.name == service.spec.name) continue;
    for (const BindSource& theirs : other.places) {
      const auto is_shared = [&](const BindSource& own) {
        return covers(own, theirs) || covers(theirs, own);
      };
      if (!theirs.is_written || std::ranges::none_of(places, is_shared)) continue;
      std::set<NodeId> nodes = nodes_with(theirs.path, other.service.get());
      std::erase_if(nodes, is_excluded);
      if (!nodes.empty()) found[theirs.path].merge(nodes);
    }
  }
  return found;
}

std::string SharedData::text_of(const Locations& locations) const {
  std::vector<std::string> parts;
  for (const auto& [place, nodes] : locations) {
    parts.push_back(parts.size() == kMaxNamedPlaces
                        ? "…"
                        : place + " on " + state::hostname_of(draft_, *nodes.begin()));
    if (parts.size() > kMaxNamedPlaces) break;
  }
  return joined_with(parts, ", ");
}

std::string SharedData::unseen_by(const Service& service) const {
  const auto own =
      std::ranges::find(members_, service.id, [](const Member& one) { return one.service->id; });
  if (own == members_.end()) return {};
  const std::set<NodeId> homes = nodes_of(draft_, service);
  Locations unseen = locate(service, own->places);
  std::erase_if(unseen, [&](const auto& one) { return std::ranges::includes(one.second, homes); });
  return text_of(unseen);
}

// A writer that has not run yet will have its data where its constraints allow.
std::set<NodeId> SharedData::nodes_kept_from(const Service& viewer, const Service& writer,
                                             const std::string& place) const {
  const TaskSpec& theirs = *writer.spec.task;
  const bool is_apart = are_pinned_apart(draft_, *viewer.spec.task, theirs);
  const std::set<NodeId> homes = nodes_with(place, &writer);
  std::set<NodeId> nodes;
  for (const state::Ref<Node>& node : draft_.nodes()) {
    if (state::meets_constraints(viewer.spec.task->placement.constraints, *node)) continue;
    if (is_apart ? state::meets_constraints(theirs.placement.constraints, *node)
                 : homes.contains(node->id))
      nodes.insert(node->id);
  }
  return nodes;
}

// A pinned backup would be partial. A second writer of the same path is no view of the first one.
std::vector<std::string> SharedData::partial_views(const StackRelease& release) const {
  const auto is_of_stack = [&](const Member& one) {
    return label_value(one.service->spec.labels, kStackLabel) == release.stack;
  };
  std::vector<std::string> warnings;
  for (const Member& viewer : members_) {
    if (viewer.service->spec.task->placement.constraints.empty() ||
        std::ranges::contains(release.pruned, viewer.service->spec.name))
      continue;
    Locations hidden;
    for (const Member& writer : members_) {
      if (&writer == &viewer || !(is_of_stack(viewer) || is_of_stack(writer))) continue;
      for (const BindSource& theirs : writer.places) {
        const auto reads_it = [&](const BindSource& own) {
          return covers(own, theirs) && !(own.is_written && own.path == theirs.path);
        };
        if (!theirs.is_written || std::ranges::none_of(viewer.places, reads_it)) continue;
        std::set<NodeId> nodes = nodes_kept_from(*viewer.service, *writer.service, theirs.path);
        if (!nodes.empty()) hidden[theirs.path].merge(nodes);
      }
    }
    if (!hidden.empty())
      warnings.push_back(
          "service " + viewer.service->spec.name + " cannot see " + text_of(hidden) +
          ", because its constraints keep it from there" +
          (is_template(*viewer.service)
               ? ""
               : "; to run it on each board, remove them, and " + make_global(*viewer.service)));
  }
  return warnings;
}

Status SharedData::check_new_mounts(const Service* before, const Service& service) const {
  const std::vector<BindSource> places = shared_places(service, *service.spec.task);
  std::vector<BindSource> added = places;
  for (const BindSource& old :
       before != nullptr ? shared_places(service, *before->spec.task) : std::vector<BindSource>())
    std::erase_if(added, [&](const BindSource& one) { return one.path == old.path; });
  Locations needed = locate(service, added);
  // A volume has rules of its own, by which it can move.
  if (std::ranges::none_of(needed, [&](const auto& one) {
        return one.first.starts_with('/') || draft_.copies_named(one.first).empty();
      }))
    return {};
  for (const BindSource& own : places) {
    if (std::set<NodeId> nodes = nodes_with(own.path, nullptr); !nodes.empty())
      needed.emplace(own.path, std::move(nodes));
  }
  const auto has_all = [&](NodeId node) {
    return std::ranges::all_of(needed, [&](const auto& one) { return one.second.contains(node); });
  };
  if (std::ranges::any_of(needed.begin()->second, has_all)) return {};
  return precondition("service " + service.spec.name +
                      " can see only one board, but the data that it mounts is on several: " +
                      text_of(needed) + "; " + remedy_for(service, needed));
}

// Only volumes can move, so they go to the node that has all the other data, if one has.
std::string SharedData::remedy_for(const Service& service, const Locations& needed) const {
  const auto is_fixed = [&](const auto& one) {
    return one.first.starts_with('/') || draft_.copies_named(one.first).empty();
  };
  const NodeId home = *std::ranges::find_if(needed, is_fixed)->second.begin();
  const auto is_away = [&](const auto& one) { return !one.second.contains(home); };
  if (std::ranges::none_of(needed | std::views::filter(is_away), is_fixed))
    return "run `edgeswarm volume move " + std::ranges::find_if(needed, is_away)->first + " " +
           state::hostname_of(draft_, home) + "`, and deploy again";
  const char* const to_see_one = "to let it see one board, add a constraint";
  if (is_template(service)) return to_see_one;
  return "to run it on each board, " + make_global(service) + "; " + to_see_one;
}

}  // namespace es::placement
