#include "core/placement/volume_constraint.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/abandon_advice.h"
#include "core/model/stack.h"
#include "core/model/task_volumes.h"
#include "core/state/affinity.h"
#include "core/state/constraint.h"
#include "core/state/data_use.h"
#include "core/state/volume_bindings.h"

namespace es::placement {
namespace {

using state::Draft;
using state::Ref;
using Copies = std::vector<Ref<VolumeCopy>>;

constexpr size_t kMaxCopiesNamed = 8;  // keeps a pending reason short

template <class Keep>
Copies filtered(Copies copies, Keep keep) {
  std::erase_if(copies, [&](const Ref<VolumeCopy>& copy) { return !keep(*copy); });
  return copies;
}

Copies in_state(const Copies& copies, CopyState state) {
  return filtered(copies, [&](const VolumeCopy& copy) { return copy.state == state; });
}

bool has_node(const Copies& copies, NodeId node) {
  return std::ranges::any_of(copies, [&](const auto& copy) { return copy->node_id == node; });
}

// A board that was flashed again has the name of its former node.
std::string node_argument(const Draft& draft, const VolumeCopy& copy, const VolumeCopy& other) {
  const std::string& hostname = state::hostname_of(draft, copy);
  return hostname == state::hostname_of(draft, other) ? copy.node_id.to_string() : hostname;
}

// The advised command keeps the copy that the backup does not have, because the file keeps the other.
PendingReason split_brain_reason(const Draft& draft, const VolumeCopy& older,
                                 const VolumeCopy& later) {
  const auto keep = [&](const VolumeCopy& kept, const VolumeCopy& other) {
    return std::pair(
        "to use the copy on " + state::hostname_of(draft, kept) + ", run",
        "edgeswarm volume abandon " + other.name + " --node " + node_argument(draft, other, kept));
  };
  const auto [keep_older, abandon_later] = keep(older, later);
  const auto [keep_later, abandon_older] = keep(later, older);
  return PendingReason::advising(
      older.title() +
          " has two copies since the restore, and each may have data that the other lacks; " +
          keep_older + " `" + abandon_later + "`; " + keep_later,
      abandon_older);
}

// Returns the command that brings the copy back from the newest scheduled backup, together with the
// other volumes of its tasks. It is empty if that backup cannot have the copy.
std::string backup_command(const Draft& draft, const VolumeCopy& copy, bool is_only_copy) {
  const auto cluster = draft.cluster();
  const auto may_be_saved = [&](const VolumeCopy& one) {
    // A copy that has moved is newer than the backup that has its data.
    return state::is_in_last_backup(draft, one) ||
           (!one.ancestor.empty() && state::why_not_saved(draft, one).empty());
  };
  if (!cluster || !cluster->backup || !cluster->backup->last_success ||
      !cluster->backup->spec.has_volumes || !may_be_saved(copy))
    return {};
  std::set<std::string> names{copy.name};
  for (const Ref<VolumeCopy>& other : draft.copies_on(copy.node_id)) {
    if (may_be_saved(*other) &&
        std::ranges::any_of(copy.claims, [&](const auto& one) { return other->has_claim(one); }))
      names.insert(other->name);
  }
  return "edgeswarm volume restore " +
         (is_only_copy ? "" : "--node " + copy.node_id.to_string() + " ") +
         cluster->backup->last_success->file + " " + joined_with({names.begin(), names.end()}, " ");
}

// Returns the arguments of `volume abandon` for the copy and the other volumes of its tasks that are lost
// with it, because a task starts only when all of them are given up.
std::string abandon_arguments(const Draft& draft, const VolumeCopy& copy, bool is_node_lost,
                              bool names_node) {
  std::set<std::string> names{copy.name};
  for (const Ref<VolumeCopy>& other : draft.copies_on(copy.node_id)) {
    if (other->state != CopyState::kBound ||
        !(is_node_lost || (copy.is_missing() && other->is_missing())) ||
        std::ranges::none_of(copy.claims, [&](const auto& one) { return other->has_claim(one); }))
      continue;
    names.insert(other->name);
    names_node =
        names_node || in_state(draft.copies_named(other->name), CopyState::kBound).size() > 1;
  }
  return joined_with({names.begin(), names.end()}, " ") +
         (names_node ? " --node " + state::hostname_of(draft, copy) : "");
}

// Returns why `volume promote` would refuse the mirror, as the end of a reason; empty if it would not.
std::string mirror_obstacle(const Draft& draft, const VolumeCopy& copy,
                            const VolumeMirror* mirror) {
  if (mirror == nullptr || !state::copy_on(draft, copy.name, mirror->node_id)) return {};
  const std::string& holder = state::hostname_of(draft, mirror->node_id);
  return "; `edgeswarm volume promote` can start its mirror on " + holder +
         " only after the other volume with this name has been removed there";
}

PendingReason missing_reason(const Draft& draft, const VolumeCopy& copy) {
  const std::string& owner = state::hostname_of(draft, copy);
  const VolumeMirror* const mirror = state::newest_mirror(copy);
  const std::string obstacle = mirror_obstacle(draft, copy, mirror);
  const std::string text = copy.title() + " is on " + owner +
                           " according to the backup, but is no longer there" + obstacle;
  if (mirror != nullptr && obstacle.empty())
    return PendingReason::advising(text + "; to start with its mirror on " +
                                       state::hostname_of(draft, mirror->node_id) + ", run",
                                   "edgeswarm volume promote " + copy.name + " --from " + owner);
  return PendingReason::advising(
      text +
          "; `edgeswarm volume restore` gets it from a backup; to start "
          "without its data, all of which is then lost, run",
      "edgeswarm volume abandon " + abandon_arguments(draft, copy, false, true));
}

// Returns why the task must not open the copy with its image; empty if it may.
PendingReason barred_reason(const Task& task, const VolumeCopy& copy) {
  if (label_value(copy.barred_versions, task.service_name.c_str()) != version_mark(*task.spec))
    return {};
  const bool has_stack = task.spec->container.labels.contains(kStackLabel);
  return PendingReason::advising(
      "since the backup, another image has opened " + copy.title() +
          ", and may have converted its data; to go back, give it the backup's data with "
          "`edgeswarm volume restore`; to start the backup's image on the newer data, run "
          "`edgeswarm service update --force " +
          task.service_name + "`; to go on, deploy the newer version again with",
      has_stack ? "edgeswarm stack deploy"
                : "edgeswarm service update --image IMAGE " + task.service_name);
}

// Returns why a task must wait for the user after a restore; empty if it need not. `copies`: those among
// which it chooses.
PendingReason restore_reason(const Draft& draft, const Task& task, const Copies& copies) {
  for (const Ref<VolumeCopy>& copy : copies) {
    for (const Ref<VolumeCopy>& other : draft.copies_named(copy->name)) {
      // A copy that several replicas share may have a rival for only some of them.
      if (!is_split_brain(*copy, *other) ||
          !(has_node(copies, other->node_id) || copy->claims.empty()))
        continue;
      return copy->meta.created_index < other->meta.created_index
                 ? split_brain_reason(draft, *copy, *other)
                 : split_brain_reason(draft, *other, *copy);
    }
  }
  for (const Ref<VolumeCopy>& copy : copies) {
    if (copy->is_missing()) return missing_reason(draft, *copy);
    if (PendingReason why = barred_reason(task, *copy); !why.empty()) return why;
  }
  return {};
}

// "volume db is on pi-1, pi-2"
std::string location_of(const Draft& draft, const Copies& copies) {
  std::vector<std::string> hostnames;
  for (const Ref<VolumeCopy>& copy : copies) hostnames.push_back(state::hostname_of(draft, *copy));
  std::ranges::sort(hostnames);
  std::string text = copies.front()->title() + " is on ";
  for (size_t i = 0; i < std::min(hostnames.size(), kMaxCopiesNamed); ++i)
    text += (i == 0 ? "" : ", ") + hostnames[i];
  return hostnames.size() > kMaxCopiesNamed ? text + ", …" : text;
}

// Replicas get a copy each, as in Swarm, unless they share the volume with another service.
bool may_add_copy(const Draft& draft, const Service& service, const std::string& name) {
  const auto& replicated = service.spec.mode.replicated;
  if (!replicated || replicated->replicas.value_or(1) <= 1) return false;
  return std::ranges::none_of(draft.services(), [&](const Ref<Service>& other) {
    const auto mounts_it = [&](const Mount& one) {
      return (one.is_volume() ? one.source : normalized_path(one.source)) == name;
    };
    return other->id != service.id && other->spec.mode.replicated &&
           std::ranges::any_of(other->spec.task->container.mounts, mounts_it);
  });
}

// Returns the copies of one volume among which the task must choose; none: it gets a new one. Sets
// `conflict` if nothing shows which of several has the right data.
Copies copies_for(const Draft& draft, const Service& service, const Task& task, const Copies& all,
                  PendingReason& conflict) {
  const Copies bound = in_state(all, CopyState::kBound);
  const VolumeClaim claim{service.spec.name, task.slot};
  Copies copies = filtered(bound, [&](const VolumeCopy& copy) { return copy.has_claim(claim); });
  if (!copies.empty()) return copies;
  const auto is_of_sibling = [&](const Ref<VolumeCopy>& copy) {
    return std::ranges::count(copy->claims, claim.service, &VolumeClaim::service) > 0;
  };
  if (std::ranges::any_of(bound, is_of_sibling) &&
      may_add_copy(draft, service, all.front()->name)) {
    // The slots had a gap when the service was deployed before. The copy of the last one is left.
    const uint64_t replicas = *service.spec.mode.replicated->replicas;
    return filtered(bound, [&](const VolumeCopy& copy) {
      return !copy.claims.empty() && state::tasks_using(draft, copy).empty() &&
             std::ranges::all_of(copy.claims, [&](const VolumeClaim& one) {
               return one.service == claim.service && one.slot > replicas;
             });
    });
  }

  // Any worker can claim to have a volume. That must not block a task that may not run there.
  const auto counts = [&](const VolumeCopy& copy) {
    const Ref<Node> node = draft.node(copy.node_id);
    return !node || node->manager || !copy.claims.empty() ||
           state::meets_constraints(task.spec->placement.constraints, *node);
  };
  copies = bound.empty() ? filtered(in_state(all, CopyState::kUnbound), counts) : bound;
  if (copies.size() <= 1) return copies;
  const auto narrow = [&](auto keep) {
    Copies kept = filtered(copies, keep);
    if (kept.empty()) return false;
    copies = std::move(kept);
    return true;
  };
  if (narrow([&](const VolumeCopy& copy) { return !state::tasks_using(draft, copy).empty(); }))
    return copies;
  // A constraint is how users of Swarm say where the data is.
  narrow([&](const VolumeCopy& copy) {
    const Ref<Node> node = draft.node(copy.node_id);
    return !node || state::meets_constraints(task.spec->placement.constraints, *node);
  });
  if (copies.size() > 1) {
    conflict = PendingReason::advising(
        location_of(draft, copies) +
            ", and no copy is in use; choose one with a constraint, or as a last resort, lose the "
            "data of the others with",
        "edgeswarm volume abandon " + copies.front()->name + " --node NODE");
  }
  return copies;
}

// For a name with placeholders of the node, each node would have another volume. So only the copy
// that the slot has used counts.
Copies claimed_copies(const Draft& draft, const Service& service, const Task& task) {
  return filtered(draft.all<VolumeCopy>(), [&](const VolumeCopy& copy) {
    if (!copy.has_claim({service.spec.name, task.slot})) return false;
    const Ref<Node> node = draft.node(copy.node_id);
    NodeDescription description = node ? node->description : NodeDescription();
    const auto names_the_copy = [&] {
      return std::ranges::count(state::bindable_volumes(draft, task, copy.node_id, description),
                                copy.name) > 0;
    };
    if (node && names_the_copy()) return true;
    description.hostname = copy.hostname;  // the node may be gone, or have another name now
    return names_the_copy();
  });
}

void exclude_if_in_transit(const VolumeCopy& copy, VolumeConstraint& constraint) {
  if (copy.is_absent() || copy.stops_tasks() || !copy.promoted_from.empty())
    constraint.excluded.insert(copy.node_id);
  if (copy.move) constraint.excluded.insert(copy.move->to);  // it must not get an empty one
}

void restrict_to(const Draft& draft, const Copies& copies, VolumeConstraint& constraint) {
  if (copies.empty() || !constraint.conflict.empty()) return;
  if (constraint.copies.empty()) {
    constraint.copies = copies;
    return;
  }
  Copies common = filtered(constraint.copies,
                           [&](const VolumeCopy& copy) { return has_node(copies, copy.node_id); });
  if (!common.empty()) {
    constraint.copies = std::move(common);
    return;
  }
  const std::string where =
      location_of(draft, constraint.copies) + ", but " + location_of(draft, copies);
  Ref<VolumeCopy> moved = copies.front();
  Ref<VolumeCopy> staying = constraint.copies.front();
  if (moved->has_options && !staying->has_options) std::swap(moved, staying);
  const std::string& target = state::hostname_of(draft, *staying);
  // Neither a directory nor a volume with options can move.
  constraint.conflict =
      moved->has_options
          ? PendingReason::advising(
                where + "; copy the files of " + moved->name + " to " + target + ", and then run",
                "edgeswarm volume abandon " + moved->name)
          : PendingReason{where +
                              "; bring them together with `edgeswarm volume move`, or as a last "
                              "resort, lose all data of one with `edgeswarm volume abandon`",
                          "edgeswarm volume move " + moved->name + " " + target};
}

}  // namespace

bool VolumeConstraint::allows(NodeId node) const {
  return conflict.empty() && !excluded.contains(node) && (copies.empty() || has_node(copies, node));
}

VolumeConstraint volume_constraint_of(const Draft& draft, const Task& task) {
  VolumeConstraint constraint;
  const Ref<Service> service = draft.service(task.service_id);
  if (service && task.slot == 0 && mounts_named_volume(*task.spec)) {
    for (const Ref<VolumeCopy>& copy : draft.copies_on(task.node_id)) {
      if (constraint.conflict.empty()) constraint.conflict = barred_reason(task, *copy);
    }
  }
  if (!service ||
      !(state::may_be_bound(*service) || (state::has_affinity(draft, task) && task.slot != 0)))
    return constraint;

  // Two made-up nodes show which names depend on the node.
  NodeDescription other;
  other.hostname = other.platform.os = other.platform.architecture = "other";
  const std::vector<std::string> names = state::bindable_volumes(draft, task, {}, {});
  const std::vector<std::string> other_names =
      state::bindable_volumes(draft, task, NodeId{{0, 1}}, other);
  if (names != other_names) restrict_to(draft, claimed_copies(draft, *service, task), constraint);
  for (const Ref<VolumeCopy>& copy : constraint.copies) exclude_if_in_transit(*copy, constraint);
  if (PendingReason why = restore_reason(draft, task, constraint.copies); !why.empty())
    constraint.conflict = std::move(why);

  for (const std::string& name : names) {
    if (std::ranges::count(other_names, name) == 0) continue;
    const Copies all = draft.copies_named(name);
    for (const Ref<VolumeCopy>& copy : in_state(all, CopyState::kAbandoned)) {
      constraint.excluded.insert(copy->node_id);
      if (!draft.node(copy->node_id)) constraint.needs_inventory = true;
    }
    for (const Ref<VolumeCopy>& copy : all) exclude_if_in_transit(*copy, constraint);
    const Copies own = copies_for(draft, *service, task, all, constraint.conflict);
    restrict_to(draft, own, constraint);
    if (PendingReason why = restore_reason(draft, task, own); !why.empty())
      constraint.conflict = std::move(why);
  }
  if (const Copies shared = state::affinity_copies(draft, task);
      constraint.copies.empty() && !shared.empty()) {
    constraint.copies = {shared.front()};
    if (shared.front()->stops_tasks()) exclude_if_in_transit(*shared.front(), constraint);
  }
  return constraint;
}

// The advice that keeps the most data comes first.
PendingReason stranded_reason(const Draft& draft, const VolumeCopy& copy, const Candidate* owner,
                              const std::string& fault) {
  const std::string& hostname = state::hostname_of(draft, copy);
  const bool is_only_copy = in_state(draft.copies_named(copy.name), CopyState::kBound).size() <= 1;
  const bool is_absent = copy.is_absent() && owner != nullptr && owner->state == NodeState::kReady;
  std::string where =
      copy.title() + (is_absent && copy.fault != DiskFault::kNone
                          ? " is on " + hostname + ", whose disk " + disk_fault_text(copy.fault)
                      : is_absent
                          ? " is missing on " + hostname + "; the task waits until its disk is back"
                          : " is on " + hostname + ", which " + fault);
  const std::string restore = backup_command(draft, copy, is_only_copy);
  const VolumeMirror* const mirror = state::newest_mirror(copy);
  const bool is_lost =
      owner != nullptr ? owner->state == NodeState::kDown : !draft.node(copy.node_id);
  const std::string given_up = abandon_arguments(draft, copy, is_lost, !is_only_copy);
  const std::string last_resort = abandon_advice(given_up);
  const std::string obstacle = is_lost || is_absent ? mirror_obstacle(draft, copy, mirror) : "";
  if (mirror != nullptr && (is_lost || is_absent) && obstacle.empty()) {
    return PendingReason::advising(
        where + "; to start with its mirror on " + state::hostname_of(draft, mirror->node_id) +
            (mirror->age_at_loss ? ", which was " + age_text(*mirror->age_at_loss) + " old by then"
                                 : ", of unknown age") +
            ", run",
        "edgeswarm volume promote " + copy.name + (is_only_copy ? "" : " --from " + hostname));
  }
  where += obstacle;
  const bool offers_backup = !restore.empty() && (is_lost || is_absent);
  const std::string abandon = (offers_backup ? "if its data is lost, `" + restore +
                                                   "` brings back that of the newest backup; "
                                             : "") +
                              last_resort;
  if (!draft.node(copy.node_id))
    return {where + "; " + abandon,
            offers_backup ? restore : "edgeswarm volume abandon " + given_up};
  const std::string inspect = "edgeswarm node inspect --pretty " + hostname;
  if (is_absent) return {where + "; " + abandon, "on " + hostname + ": lsblk"};
  if (copy.has_options && !is_lost) return {where + "; " + abandon, inspect};
  // The mirror can be promoted as soon as its owner counts as down.
  if (owner == nullptr || owner->state != NodeState::kReady)
    return {where + "; bring " + hostname + " back" + (mirror != nullptr ? "" : "; " + abandon),
            inspect};
  const std::string move =
      "edgeswarm volume move " + copy.name + " NODE" + (is_only_copy ? "" : " --from " + hostname);
  if (!copy.move_error.empty() && owner->node->spec.availability == NodeAvailability::kDrain)
    return PendingReason::advising(where + "; " + copy.move_error + "; try again with", move);
  return {where + "; move it with `" + move + "`; " + abandon, move};
}

}  // namespace es::placement
