#include "core/orchestrator/commands/volume_abandon.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/model/abandon_advice.h"
#include "core/state/data_use.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"
#include "core/volumes/rivals.h"

namespace es::orchestrator {
namespace {

using Copies = std::vector<state::Ref<VolumeCopy>>;

constexpr size_t kMaxVolumesNamed = 32;  // keeps the warnings within one HTTP header

template <class Keep>
Copies only(Copies copies, Keep keep) {
  std::erase_if(copies, [&](const state::Ref<VolumeCopy>& copy) { return !keep(*copy); });
  return copies;
}

bool is_bound(const VolumeCopy& copy) { return copy.state == CopyState::kBound; }

// Returns true if no task has used the copy since it was reported, or since its slots were scaled
// away.
bool is_stale(const state::Draft& draft, const VolumeCopy& copy) {
  const auto is_scaled_away = [&](const VolumeClaim& claim) {
    const auto service = draft.service_by_name(claim.service);
    return service &&
           std::ranges::none_of(draft.tasks_of_service(service->id), [&](const auto& task) {
             return task->slot == claim.slot && task->desired_state != TaskState::kRemove;
           });
  };
  const bool is_unused =
      is_bound(copy) ? !copy.claims.empty() && std::ranges::all_of(copy.claims, is_scaled_away)
                     : copy.state == CopyState::kUnbound;
  return is_unused && state::tasks_using(draft, copy).empty();
}

// Returns the copies that the command means, of those that are bound or unbound.
Result<Copies> copies_to_abandon(const AbandonVolume& command, const state::Draft& draft,
                                 const state::Liveness& liveness) {
  const Copies all = only(draft.copies_named(command.name), [](const VolumeCopy& copy) {
    return is_bound(copy) || copy.state == CopyState::kUnbound;
  });
  const std::string volume = "volume " + shortened(command.name);
  if (all.empty()) return not_found(volume + " is not bound to a node; see `edgeswarm volume ls`");
  std::string hostnames;
  for (const auto& copy : all)
    hostnames += (hostnames.empty() ? "" : ", ") + state::hostname_of(draft, *copy);

  const Copies bound = only(all, is_bound);
  Copies chosen;
  if (!command.node.empty()) {
    chosen = only(all, [&](const auto& copy) { return is_on_node(draft, copy, command.node); });
    if (chosen.size() == 1) return chosen;
    if (chosen.empty())
      return not_found(volume + " is not on " + shortened(command.node) + ", but on " + hostnames);
    return precondition("several nodes with " + volume + " are named " + shortened(command.node) +
                        "; use the ID of one");
  }
  if (all.size() == 1) return all;
  if (bound.size() == 1) return bound;
  chosen = only(bound, [&](const VolumeCopy& copy) {
    const auto node = draft.node(copy.node_id);
    return !node || node->spec.availability == NodeAvailability::kDrain ||
           liveness.of(node->id) == NodeState::kDown;
  });
  if (!chosen.empty()) return chosen;
  return precondition(volume + " has copies on " + hostnames + "; choose one with --node");
}

// A database cannot start with one empty and one old volume. A volume outside the mirrored group may
// be the sound data of another service, so it is only named.
void add_rest_of_group(const state::Draft& draft, const state::Ref<VolumeCopy>& copy,
                       Copies& copies, std::vector<std::string>& warnings) {
  if (copy->is_host_path()) return;
  for (const state::Ref<VolumeCopy>& other : volumes::mounted_together(draft, copy)) {
    if (other->id == copy->id) continue;
    if (volumes::split_brain_rival(draft, *copy) && volumes::split_brain_rival(draft, *other)) {
      copies.push_back(other);
      warnings.push_back(other->title() + " is abandoned, too: a task mounts both");
    } else if (!copy->group.empty() && other->group == copy->group) {
      copies.push_back(other);
      warnings.push_back(other->title() + " is abandoned, too: the two are mirrored together");
    } else if (warnings.size() < kMaxVolumesNamed) {
      warnings.push_back(left_behind_warning(draft, *other));
    }
  }
}

}  // namespace

std::string left_behind_warning(const state::Draft& draft, const VolumeCopy& copy) {
  return "its tasks also need " + copy.title() + ", which stays on " +
         state::hostname_of(draft, copy) +
         "; to start without that data, run `edgeswarm volume abandon " + copy.name + "`";
}

Status check_not_in_use(const AbandonVolume& command, const state::Draft& draft,
                        const state::Liveness& liveness) {
  // The command itself reports a wrong name.
  for (const state::Ref<VolumeCopy>& copy :
       copies_to_abandon(command, draft, liveness).value_or({})) {
    if (liveness.of(copy->node_id) != NodeState::kReady || copy->is_absent()) continue;
    for (const state::Ref<Task>& task : state::tasks_using(draft, *copy)) {
      if (task->desired_state > TaskState::kComplete || !container_runs(task->status)) continue;
      return precondition(
          "service " + task->service_name + " runs with " + copy->title() + " on " +
          state::hostname_of(draft, *copy) +
          ", and would start again without that data; if you want that, add --force");
    }
  }
  return {};
}

Result<CommandResult> abandon_volume(const AbandonVolume& command, state::Draft& draft,
                                     const state::Liveness& liveness) {
  ES_TRY(Copies copies, copies_to_abandon(command, draft, liveness));
  CommandResult result;
  for (const state::Ref<VolumeCopy>& copy : Copies(copies))
    add_rest_of_group(draft, copy, copies, result.warnings);
  // The next task must not start on one of the stale copies instead.
  for (const state::Ref<VolumeCopy>& copy : Copies(copies)) {
    if (!is_bound(*copy) || is_stale(draft, *copy)) continue;
    for (const state::Ref<VolumeCopy>& other : draft.copies_named(copy->name)) {
      if (is_stale(draft, *other) && std::ranges::count(copies, other) == 0)
        copies.push_back(other);
    }
  }
  for (const state::Ref<VolumeCopy>& copy : copies) {
    const state::Ref<VolumeCopy> chosen = volumes::split_brain_rival(draft, *copy);
    volumes::abandon_copy(draft, *copy, {SetAsideReason::kAbandoned, copy->name});
    // The user has chosen the other copy, so no third one may displace it.
    if (chosen && !volumes::split_brain_rival(draft, *chosen)) {
      VolumeCopy kept = *chosen;
      kept.is_provisional = false;
      draft.put(std::move(kept));
    }
    warn_about_abandonment(draft, liveness, *copy, result.warnings);
    if (copy->is_mirrored()) {
      result.warnings.push_back(
          "a new volume " + copy->name +
          " has a mirror only if its labels or `edgeswarm volume update` ask for one");
    }
    for (const VolumeMirror& mirror : copy->mirrors) {
      if (!mirror.is_complete || mirror.is_discarded) continue;
      result.warnings.push_back("the mirror on " + state::hostname_of(draft, mirror.node_id) +
                                " is kept there as volume " +
                                set_aside_name(copy->name, mirror.id));
    }
  }
  return result;
}

void warn_about_abandonment(const state::Draft& draft, const state::Liveness& liveness,
                            const VolumeCopy& copy, std::vector<std::string>& warnings) {
  const std::string& hostname = state::hostname_of(draft, copy);
  if (copy.is_host_path()) {
    warnings.push_back(copy.title() + " stays on " + hostname +
                       "; its tasks go to a node that has this path");
    return;
  }
  if (!draft.node(copy.node_id)) {
    warnings.push_back(
        hostname + " was removed and keeps its copy; if it joins again, the copy becomes volume " +
        set_aside_name(copy));
    return;
  }
  warnings.push_back("the copy on " + hostname + " is kept there as volume " +
                     state::unused_set_aside_name(draft, copy));
  if (liveness.of(copy.node_id) == NodeState::kReady) return;
  warnings.push_back(hostname +
                     " is cut off and cannot know of this: it may run its task "
                     "until it reaches a manager, but no other node sends it traffic");
}

bool is_on_node(const state::Draft& draft, const VolumeCopy& copy, const std::string& name) {
  const auto node = draft.node(copy.node_id);
  return name == copy.node_id.to_string() || name == state::hostname_of(draft, copy) ||
         (node && name == node->spec.name);
}

std::vector<std::string> stranded_volumes(const state::Draft& draft, NodeId node) {
  Copies bound = only(draft.copies_on(node), is_bound);
  std::ranges::sort(bound, {}, [](const auto& copy) { return copy->name; });
  std::vector<std::string> warnings;
  for (const state::Ref<VolumeCopy>& copy : bound) {
    if (warnings.size() == kMaxVolumesNamed) {
      warnings.push_back(std::to_string(bound.size() - kMaxVolumesNamed) +
                         " more volumes stay there; see `edgeswarm volume ls`");
      break;
    }
    if (copy->move && draft.node(node)) {
      warnings.push_back("volume " + copy->name + " moves to " +
                         state::hostname_of(draft, copy->move->to) +
                         "; leave both nodes on until `edgeswarm volume ls` shows it there");
      continue;
    }
    std::string advice = abandon_advice(copy->name);
    if (state::newest_mirror(*copy) != nullptr)
      advice = "to start them with its mirror, run `edgeswarm volume promote " + copy->name + "`";
    else if (!draft.node(node) && state::is_in_last_backup(draft, *copy))
      advice = "`edgeswarm status` says how to restore it from the last backup";
    warnings.push_back(copy->title() + " stays on " + state::hostname_of(draft, *copy) +
                       ", and tasks that mount it wait; " + advice);
  }
  return warnings;
}

void forget_unbound_copies(state::Draft& draft, NodeId node) {
  for (const state::Ref<VolumeCopy>& copy : draft.copies_on(node)) {
    if ((copy->state == CopyState::kUnbound && copy->mirrors.empty()) ||
        copy->state == CopyState::kExempt)
      draft.remove<VolumeCopy>(copy->id);
  }
}

}  // namespace es::orchestrator
