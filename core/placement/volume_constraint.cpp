#include "core/placement/volume_constraint.h"

#include <algorithm>

#include "core/model/abandon_advice.h"
#include "core/state/affinity.h"
#include "core/state/constraint.h"
#include "core/state/volume_bindings.h"

namespace es::placement {
namespace {

using state::Draft;
using state::Ref;
using Copies = std::vector<Ref<VolumeCopy>>;

constexpr size_t kMaxCopiesNamed = 8;  // keeps a pending reason short

struct Dispute {
  const VolumeCopy* newer = nullptr;  // null: `older` is only missing
  const VolumeCopy* older = nullptr;  // null: there is no dispute
};

// The user is advised to abandon `older`, so it must not be the copy of some other replica.
Dispute dispute_among(const Copies& bound) {
  Dispute found;
  for (const Ref<VolumeCopy>& older : bound) {
    const auto newer = std::ranges::find_if(bound, [&](const Ref<VolumeCopy>& one) {
      return one->is_disputed && one != older && older->competes_with(*one);
    });
    const Dispute dispute{newer == bound.end() ? nullptr : newer->get(), older.get()};
    if (older->is_missing()) return dispute;
    if (dispute.newer != nullptr && (found.older == nullptr || found.older->is_disputed))
      found = dispute;
  }
  return found;
}

// Returns the pending reason, with the remedy, for a task with this claim that mounts the volume
// `name`; empty if its owner is not in doubt.
PendingReason dispute_reason(const state::Draft& draft, const std::string& name,
                             const VolumeClaim& claim) {
  std::vector<state::Ref<VolumeCopy>> copies = draft.copies_named(name);
  std::erase_if(copies, [](const auto& copy) { return copy->state != CopyState::kBound; });
  if (std::ranges::any_of(copies, [&](const auto& copy) { return copy->has_claim(claim); }))
    std::erase_if(copies, [&](const auto& copy) { return !copy->has_claim(claim); });

  const auto [newer, older] = dispute_among(copies);
  if (older == nullptr) return {};
  const std::string& owner = state::hostname_of(draft, *older);
  const std::string other = newer == nullptr ? "" : state::hostname_of(draft, *newer);
  std::string text = older->title();
  if (older->replaced_created_at != WallTime{})
    text += " was restored from the backup to " + owner;
  else
    text += " is on " + owner + " according to the backup";
  if (older->is_missing()) text += ", but is no longer there";
  if (const VolumeMirror* mirror = state::newest_mirror(*older); mirror && newer == nullptr) {
    return PendingReason::advising(text + "; to start with its mirror on " +
                                       state::hostname_of(draft, mirror->node_id) + ", run",
                                   "edgeswarm volume promote " + name + " --from " + owner);
  }
  if (newer == nullptr)
    text += "; to start without its data, all of which is then lost";
  else
    text += "; " + other +
            " has a copy that may be newer; to use that one, and lose what only the first has";
  return PendingReason::advising(text + ", run",
                                 "edgeswarm volume abandon " + name + " --node " +
                                     (owner == other ? older->node_id.to_string() : owner));
}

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
  if (common.empty()) {
    constraint.conflict = {
        location_of(draft, constraint.copies) + ", but " + location_of(draft, copies) +
            "; bring them together with `edgeswarm volume move`, or as a last resort, lose all "
            "data of one with `edgeswarm volume abandon`",
        "edgeswarm volume move " + copies.front()->name + " " +
            state::hostname_of(draft, *constraint.copies.front())};
  } else {
    constraint.copies = std::move(common);
  }
}

}  // namespace

bool VolumeConstraint::allows(NodeId node) const {
  return conflict.empty() && !excluded.contains(node) && (copies.empty() || has_node(copies, node));
}

VolumeConstraint volume_constraint_of(const Draft& draft, const Task& task) {
  VolumeConstraint constraint;
  const Ref<Service> service = draft.service(task.service_id);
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

  for (const std::string& name : names) {
    if (std::ranges::count(other_names, name) == 0) continue;
    const Copies all = draft.copies_named(name);
    for (const Ref<VolumeCopy>& copy : in_state(all, CopyState::kAbandoned)) {
      constraint.excluded.insert(copy->node_id);
      if (!draft.node(copy->node_id)) constraint.needs_inventory = true;
    }
    for (const Ref<VolumeCopy>& copy : all) exclude_if_in_transit(*copy, constraint);
    restrict_to(draft, copies_for(draft, *service, task, all, constraint.conflict), constraint);
    if (PendingReason why = dispute_reason(draft, name, {service->spec.name, task.slot});
        !why.empty())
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
  const std::string where =
      copy.title() + (is_absent && copy.fault != DiskFault::kNone
                          ? " is on " + hostname + ", whose disk " + disk_fault_text(copy.fault)
                      : is_absent
                          ? " is missing on " + hostname + "; the task waits until its disk is back"
                          : " is on " + hostname + ", which " + fault);
  const auto arguments = [&](const char* flag) {
    return copy.name + (is_only_copy ? "" : flag + hostname);
  };
  const std::string abandon = abandon_advice(arguments(" --node "));
  const VolumeMirror* const mirror = state::newest_mirror(copy);
  const bool is_lost =
      owner != nullptr ? owner->state == NodeState::kDown : !draft.node(copy.node_id);
  if (mirror != nullptr && (is_lost || is_absent)) {
    return PendingReason::advising(
        where + "; to start with its mirror on " + state::hostname_of(draft, mirror->node_id) +
            (mirror->age_at_loss ? ", which was " + age_text(*mirror->age_at_loss) + " old by then"
                                 : ", of unknown age") +
            ", run",
        "edgeswarm volume promote " + arguments(" --from "));
  }
  if (!draft.node(copy.node_id))
    return {where + "; " + abandon, "edgeswarm volume abandon " + arguments(" --node ")};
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
