#include "core/orchestrator/volume_disputes.h"

#include <algorithm>
#include <utility>

#include "core/model/limits.h"
#include "core/orchestrator/volume_inventory.h"
#include "core/orchestrator/volume_moves.h"
#include "core/state/bounds.h"
#include "core/state/constraint.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {
namespace {

using state::Ref;

bool mounts_volume(const state::Draft& draft, const Node& node, const Task& task,
                   const std::string& name) {
  return std::ranges::count(state::bindable_volumes(draft, task, node.id, node.description), name);
}

// Replicas have a copy each. So that of one slot says nothing about that of another.
bool is_of_other_replica(const state::Draft& draft, const VolumeCopy& copy,
                         const std::vector<VolumeClaim>& claims) {
  return !claims.empty() && std::ranges::all_of(claims, [&](const VolumeClaim& claim) {
    const Ref<Service> service = draft.service_by_name(claim.service);
    return service && service->spec.mode.replicated &&
           service->spec.mode.replicated->replicas.value_or(1) > 1 && !copy.has_claim(claim) &&
           std::ranges::count(copy.claims, claim.service, &VolumeClaim::service) > 0;
  });
}

// The copy gets the claims of its rival, so that the tasks of these slots find both. It is bound,
// because abandoning the rival would also set an unbound copy aside.
void dispute(state::Draft& draft, VolumeCopyId id, const VolumeCopy& rival) {
  VolumeCopy copy = *draft.find<VolumeCopy>(id);
  copy.state = CopyState::kBound;
  copy.is_disputed = true;
  for (const VolumeClaim& claim : rival.claims) {
    if (!copy.has_claim(claim)) copy.claims.push_back(claim);
  }
  fence_users(draft, rival);
  fence_users(draft, copy);
  draft.put(std::move(copy));
}

// A task shows where the data of its slot is, also if it is of a later version and is not adopted.
// Without the claim, the slot would get an empty copy, like a new replica.
void record_claim(state::Draft& draft, const Node& node, VolumeCopyId id,
                  const VolumeClaim& claim) {
  VolumeCopy copy = *draft.find<VolumeCopy>(id);
  const Ref<Service> service = draft.service_by_name(claim.service);
  if (copy.has_claim(claim) || copy.claims.size() >= kMaxTasksPerNode || !service ||
      !service->spec.mode.replicated)
    return;
  // Any worker can claim to have a volume. That must not block a task that may not run there.
  if (copy.state == CopyState::kUnbound &&
      !state::meets_constraints(service->spec.task->placement.constraints, node))
    return;
  copy.state = CopyState::kBound;
  copy.claims.push_back(claim);
  const std::vector<Ref<VolumeCopy>> others = draft.copies_named(copy.name);
  draft.put(std::move(copy));
  for (const Ref<VolumeCopy>& rival : others) {
    if (rival->state == CopyState::kBound && rival->has_claim(claim)) dispute(draft, id, *rival);
  }
}

// No inventory lists the directories that tasks have written, so only a task shows that a slot has two.
// The node's next report on its paths removes a copy that holds no data.
void dispute_host_paths(state::Draft& draft, const Node& node, const Task& task, Prng& prng) {
  for (const std::string& name : state::bindable_volumes(draft, task, node.id, node.description)) {
    for (const Ref<VolumeCopy>& rival : draft.copies_named(name)) {
      if (!rival->is_host_path() || rival->node_id == node.id ||
          !rival->has_claim({task.service_name, task.slot}))
        continue;
      if (!state::copy_on(draft, name, node.id)) {
        if (state::is_full<VolumeCopy>(draft)) return;
        VolumeCopy copy;
        copy.id = VolumeCopyId::draw(prng);
        copy.name = name;
        copy.node_id = node.id;
        copy.hostname = node.description.hostname;
        copy.has_options = true;  // it is neither mirrored nor moved
        copy.presence = CopyPresence::kPresent;
        draft.put(std::move(copy));
      }
      dispute(draft, state::copy_on(draft, name, node.id)->id, *rival);
    }
  }
}

// Disputes an unbound copy with each bound one that it may have replaced.
void dispute_unbound(state::Draft& draft, const VolumeCopy& copy,
                     const std::vector<VolumeClaim>& claims) {
  for (const Ref<VolumeCopy>& rival : draft.copies_named(copy.name)) {
    if (rival->state == CopyState::kBound && rival->id != copy.id &&
        !is_of_other_replica(draft, *rival, claims))
      dispute(draft, copy.id, *rival);
  }
}

// The restore may run on the board that had the volume, after its store was lost.
void take_over_own_copies(state::Draft& draft, const Node& node,
                          const std::vector<VolumeSummary>& volumes) {
  for (const VolumeSummary& volume : volumes) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(volume.name)) {
      const Ref<Node> owner = draft.node(copy->node_id);
      if (!copy->exists() || copy->created_at != volume.created_at || !owner ||
          !owner->is_unconfirmed)
        continue;
      fence_users(draft, *copy);
      VolumeCopy own = *copy;
      own.node_id = node.id;
      draft.put(std::move(own));
      break;
    }
  }
}

// The backup may show a promotion that has ended since. Without its mirror, it could never complete, so
// the copy counts as one that the node has had.
void end_past_promotions(state::Draft& draft, NodeId node, const wire::VolumeInventory& inventory) {
  if (!inventory.has_mirrors) return;
  for (const Ref<VolumeCopy>& known : draft.copies_on(node)) {
    if (known->promoted_from.empty() ||
        std::ranges::count(inventory.mirrors, known->promoted_from, &MirrorSummary::id) > 0)
      continue;
    VolumeCopy copy = *known;
    copy.promoted_from = {};
    copy.presence = CopyPresence::kPresent;
    draft.put(std::move(copy));
  }
}

// A mirror that was made after the backup may be the newest data of a lost board.
void adopt_mirrors(state::Draft& draft, NodeId node, const std::vector<MirrorSummary>& mirrors) {
  for (const MirrorSummary& mirror : mirrors) {
    std::vector<Ref<VolumeCopy>> bound = draft.copies_named(mirror.name);
    std::erase_if(bound, [](const auto& copy) { return copy->state != CopyState::kBound; });
    if (!mirror.is_complete || bound.size() != 1 || !is_lost(draft, *bound.front())) continue;
    VolumeCopy copy = *bound.front();
    std::erase_if(copy.mirrors,
                  [&](const VolumeMirror& one) { return one.node_id == node && !one.is_complete; });
    if (copy.node_id == node || copy.mirrors.size() >= kMaxMirrorsPerCopy ||
        copy.mirror_on(node) != nullptr ||
        std::ranges::count(copy.mirrors, mirror.id, &VolumeMirror::id) > 0)
      continue;
    copy.mirrors.push_back(
        {.id = mirror.id, .node_id = node, .is_complete = true, .is_adopted = true});
    draft.put(std::move(copy));
  }
}

// The owner has returned. A node sets a mirror aside that the tables do not have.
void forget_adopted_mirrors(state::Draft& draft, NodeId owner) {
  for (const Ref<VolumeCopy>& known : draft.copies_on(owner)) {
    VolumeCopy copy = *known;
    if (!copy.is_missing() &&
        std::erase_if(copy.mirrors, [](const auto& one) { return one.is_adopted; }) > 0)
      draft.put(std::move(copy));
  }
}

}  // namespace

bool is_lost(const state::Draft& draft, const VolumeCopy& copy) {
  const Ref<Node> owner = draft.node(copy.node_id);
  return !owner || owner->is_unconfirmed || copy.is_missing() || copy.is_absent();
}

void record_surviving_volumes(state::Draft& draft, const Node& node,
                              const wire::SurvivorReport& report, Prng& prng) {
  const std::vector<VolumeSummary>& volumes = report.inventory.volumes;
  if (node.manager) take_over_own_copies(draft, node, volumes);
  end_past_promotions(draft, node.id, report.inventory);
  const std::vector<Ref<VolumeCopy>> before = draft.copies_on(node.id);
  for (const Ref<VolumeCopy>& copy : before) {
    if (copy->state != CopyState::kBound || !copy->exists() || copy->is_host_path() ||
        std::ranges::count(volumes, copy->name, &VolumeSummary::name) > 0)
      continue;
    VolumeCopy missing = *copy;
    missing.presence = CopyPresence::kMissing;
    missing.fault = DiskFault::kNone;
    fence_users(draft, missing);
    draft.put(std::move(missing));
  }
  record_inventory(draft, node.id, volumes, prng);
  record_mirrors(draft, node.id, report.inventory);
  adopt_mirrors(draft, node.id, report.inventory.mirrors);
  forget_adopted_mirrors(draft, node.id);

  for (const Ref<VolumeCopy>& copy : draft.copies_on(node.id)) {
    if (copy->state != CopyState::kUnbound && copy->state != CopyState::kBound) continue;
    std::vector<VolumeClaim> claims;
    for (const Task& task : report.tasks) {
      if (task.slot != 0 && mounts_volume(draft, node, task, copy->name))
        claims.push_back({task.service_name, task.slot});
    }
    const bool is_known = std::ranges::any_of(before, [&](const Ref<VolumeCopy>& old) {
      return old->id == copy->id && old->created_at == copy->created_at;
    });
    if (copy->state == CopyState::kUnbound && !(is_known && claims.empty()))
      dispute_unbound(draft, *copy, claims);
    if (copy->is_host_path() || !copy->exists()) continue;
    for (const VolumeClaim& claim : claims) record_claim(draft, node, copy->id, claim);
  }
  for (const Task& task : report.tasks) dispute_host_paths(draft, node, task, prng);
}

void dispute_if_replaced(state::Draft& draft, VolumeCopyId id) {
  const Ref<VolumeCopy> copy = draft.find<VolumeCopy>(id);
  if (copy->state != CopyState::kUnbound || copy->created_at == WallTime{}) return;
  for (const Ref<VolumeCopy>& rival : draft.copies_named(copy->name)) {
    if (rival->state == CopyState::kBound && rival->replaced_created_at == copy->created_at)
      dispute(draft, id, *rival);
  }
}

bool mounts_disputed_volume(const state::Draft& draft, const Node& node, const Task& task) {
  for (const std::string& name : state::bindable_volumes(draft, task, node.id, node.description)) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(name)) {
      if (copy->state == CopyState::kAbandoned && copy->node_id == node.id) return true;
      const bool is_its_own =
          copy->node_id == node.id || copy->has_claim({task.service_name, task.slot});
      if (copy->state == CopyState::kBound && (copy->is_disputed || copy->is_missing()) &&
          is_its_own)
        return true;
    }
  }
  return false;
}

}  // namespace es::orchestrator
