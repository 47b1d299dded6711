#include "core/volumes/demotions.h"

#include <algorithm>

#include "core/state/volume_bindings.h"
#include "core/volumes/mount_index.h"

namespace es::volumes {
namespace {

using state::Ref;

VolumeCopies abandoned_group_of(const state::Draft& draft, const VolumeCopy& copy) {
  VolumeCopies group = draft.copies_on(copy.node_id);
  std::erase_if(group, [&](const Ref<VolumeCopy>& other) {
    if (other->id == copy.id) return false;
    return other->state != CopyState::kAbandoned || copy.group.empty() ||
           other->group != copy.group;
  });
  return group;
}

void end_demotions(state::Draft& draft, const VolumeCopies& group) {
  for (const Ref<VolumeCopy>& known : group) {
    VolumeCopy member = *known;
    member.demotion.reset();
    if (member != *known) draft.put(std::move(member));
  }
}

// Returns the volume whose mirror the copy can become; null if it must be set aside.
Ref<VolumeCopy> volume_to_mirror(const state::Draft& draft, const VolumeCopy& copy) {
  const Ref<Node> node = draft.node(copy.node_id);
  if (!copy.demotion || !node || copy.is_absent() ||
      node->description.board.disk_fault != DiskFault::kNone)
    return nullptr;
  for (const Ref<VolumeCopy>& volume : draft.copies_named(copy.name)) {
    if (volume->state != CopyState::kBound || volume->created_at != copy.demotion->successor)
      continue;
    if (state::sound_copy_of(draft, *volume)) return nullptr;  // a pass would bring the damage
    const bool takes_mirror = volume->is_mirrored() && volume->mirrors.size() < kMaxMirrorsPerCopy;
    const MirrorCheck check(draft, MountIndex(draft).services_of(*volume));
    return takes_mirror && check.allows(*node) ? volume : nullptr;
  }
  return nullptr;
}

}  // namespace

void record_verifications(state::Draft& draft, NodeId node,
                          const wire::VolumeInventory& inventory) {
  for (const Ref<VolumeCopy>& listed : draft.copies_on(node)) {
    if (!draft.find<VolumeCopy>(listed->id)->demotion) continue;
    VolumeCopy copy = *listed;
    const auto volume = std::ranges::find(inventory.volumes, copy.name, &VolumeSummary::name);
    if (volume == inventory.volumes.end() || volume->created_at != copy.created_at ||
        std::ranges::count(inventory.findings, demoted_id(copy), &wire::FindingsReport::mirror) >
            0) {
      end_demotions(draft, abandoned_group_of(draft, copy));
      continue;
    }
    copy.demotion->is_verified = volume->handed_over == verification_mark(demoted_id(copy));
    if (copy != *listed) draft.put(std::move(copy));
  }
}

void reconcile_demotion(state::Draft& draft, const VolumeCopy& copy) {
  const VolumeCopies group = abandoned_group_of(draft, copy);
  for (const Ref<VolumeCopy>& member : group) {
    if (!volume_to_mirror(draft, *member)) return end_demotions(draft, group);
  }
  if (!std::ranges::all_of(group, [](const auto& member) { return member->demotion->is_verified; }))
    return;
  for (const Ref<VolumeCopy>& member : group) {
    VolumeCopy volume = *volume_to_mirror(draft, *member);
    // Another complete mirror is newer, and must be preferred. A live owner keeps the first one, and a
    // promotion without ages takes the last.
    const bool is_owner_lost = std::ranges::any_of(
        volume.mirrors, [](const VolumeMirror& other) { return !other.digest_at_loss.empty(); });
    volume.mirrors.insert(is_owner_lost ? volume.mirrors.begin() : volume.mirrors.end(),
                          {demoted_id(*member), member->node_id, true});
    draft.put(std::move(volume));
  }
  end_demotions(draft, group);
}

void redirect_demotions(state::Draft& draft, const VolumeCopy& copy, const VolumeCopy& successor) {
  for (const Ref<VolumeCopy>& known : draft.copies_named(copy.name)) {
    if (!known->demotion || known->demotion->successor != copy.created_at) continue;
    VolumeCopy former = *known;
    former.demotion->successor = successor.created_at;
    draft.put(std::move(former));
  }
}

}  // namespace es::volumes
