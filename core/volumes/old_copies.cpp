#include "core/volumes/old_copies.h"

#include <algorithm>
#include <map>

#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"
#include "core/volumes/owner_check.h"

namespace es::volumes {
namespace {

using state::Ref;

// The old copies of all nodes, by their original name.
using OldCopies = std::map<std::string, VolumeCopies>;

// Only the node of a volume's mirror can declare that volume damaged.
void record_sound_copy(state::Draft& draft, const VolumeCopy& kept) {
  if (!kept.is_old_copy(SetAsideReason::kFormerMirror) || !kept.set_aside->damage) return;
  const Ref<VolumeCopy> known =
      state::copy_on(draft, kept.set_aside->original_name, kept.set_aside->damage->node);
  if (!known || std::ranges::count(known->mirrors, kept.node_id, &VolumeMirror::node_id) == 0)
    return;
  VolumeCopy damaged = *known;
  std::erase_if(damaged.sound_copies, [&](VolumeCopyId id) { return !draft.find<VolumeCopy>(id); });
  if (damaged.sound_copies.size() >= kMaxMirrorsPerCopy) return;
  damaged.sound_copies.push_back(kept.id);
  draft.put(std::move(damaged));
}

// The same report may have ended the row of the abandoned copy, so the draft no longer has it.
void inherit_promotion(state::Draft& draft, VolumeCopy copy) {
  if (!copy.is_old_copy(SetAsideReason::kFormerOwner)) return;
  for (const Ref<VolumeCopy>& former : draft.base().copies_named(copy.set_aside->original_name)) {
    if (former->node_id != copy.node_id || former->state != CopyState::kAbandoned) continue;
    copy.promotion_number = former->promotion_number;
    copy.ancestor = former->ancestor;
    copy.group = former->group;
    return draft.put(std::move(copy));
  }
}

bool has_mirror_without_room(const state::Draft& draft, NodeId node) {
  for (const Ref<VolumeCopy>& listed : draft.base().copies_mirrored_on(node)) {
    const Ref<VolumeCopy> copy = draft.find<VolumeCopy>(listed->id);
    const VolumeMirror* const mirror =
        copy && copy->is_mirrored() ? copy->mirror_on(node) : nullptr;
    if (mirror != nullptr && needs_room(draft, *mirror)) return true;
  }
  return false;
}

// Returns why the copy could go if it were alone. `others`: all old copies of its volume.
DiscardReason reason_to_discard(const state::Draft& draft, const VolumeCopy& copy,
                                const VolumeCopies& others, bool is_for_mirror) {
  using enum DiscardReason;
  const std::string& name = copy.set_aside->original_name;
  if (copy.set_aside->damage || copy.set_aside->verdict) return kNone;
  const Ref<VolumeCopy> present = state::copy_on(draft, name, copy.node_id);
  if (present && present->replacement == copy.name) return kNone;
  const auto any_other = [&](auto is_so) { return std::ranges::any_of(others, is_so); };
  if (copy.set_aside->reason == SetAsideReason::kFormerOwner) {
    const bool has_later_owner = any_other([&](const auto& other) {
      return other->ancestor == copy.ancestor && other->promotion_number > copy.promotion_number;
    });
    if (copy.promotion_number == 0 || !has_later_owner) return kNone;
    if (is_for_mirror) return kRoomForMirror;
  }
  if (!draft.node(copy.node_id)->description.board.lacks_room) return kNone;
  const uint64_t index = copy.meta.created_index;
  const bool has_older =
      any_other([&](const auto& other) { return other->meta.created_index < index; });
  const bool has_newer =
      any_other([&](const auto& other) { return other->meta.created_index > index; });
  return has_older && has_newer ? kDiskIsLow : kNone;
}

// The volumes of a removed service belong together, too, because the next deploy mounts them again.
std::set<std::string> volumes_mounted_with(const state::Draft& draft, const std::string& name) {
  std::set<std::string> names;
  for (const Ref<VolumeCopy>& volume : draft.copies_named(name)) {
    if (volume->state != CopyState::kBound) continue;
    for (const Ref<VolumeCopy>& other : mounted_together(draft, volume)) names.insert(other->name);
    for (const Ref<VolumeCopy>& other : draft.copies_on(volume->node_id)) {
      if (std::ranges::any_of(volume->claims,
                              [&](const auto& one) { return other->has_claim(one); }))
        names.insert(other->name);
    }
  }
  return names;
}

// Returns the old copy of volume `name` that came to be like `copy`, and the closest to it in the log.
// `olds` are those of the copy's node.
const VolumeCopy* counterpart_of(const VolumeCopy& copy, const std::string& name,
                                 const VolumeCopies& olds) {
  const auto distance = [&](const VolumeCopy& other) {
    const auto [first, last] = std::minmax(copy.meta.created_index, other.meta.created_index);
    return last - first;
  };
  const VolumeCopy* closest = nullptr;
  for (const Ref<VolumeCopy>& other : olds) {
    const SetAside& why = *other->set_aside;
    if (why.original_name == name && why.reason == copy.set_aside->reason &&
        why.verdict.has_value() == copy.set_aside->verdict.has_value() &&
        other->promotion_number == copy.promotion_number &&
        (closest == nullptr || distance(*other) < distance(*closest)))
      closest = other.get();
  }
  return closest;
}

}  // namespace

Labels set_aside_together(const state::Draft& draft, const VolumeCopy& copy) {
  const std::string& own = copy.set_aside->original_name;
  VolumeCopies olds = draft.copies_on(copy.node_id);
  std::erase_if(olds, [](const auto& one) {
    return !one->is_old_copy() || one->is_discarded() ||
           one->set_aside->original_name.starts_with('/');
  });
  Labels found;
  for (const std::string& name : volumes_mounted_with(draft, own)) {
    const VolumeCopy* const other = counterpart_of(copy, name, olds);
    const VolumeCopy* const back = other != nullptr ? counterpart_of(*other, own, olds) : nullptr;
    if (name != own && back != nullptr && back->id == copy.id) found[name] = other->name;
  }
  if (!found.empty()) found[own] = copy.name;
  return found;
}

uint64_t next_promotion_number(const state::Tables& tables) {
  uint64_t highest = 0;
  for (const auto& [id, copy] : tables.rows<VolumeCopy>())
    highest = std::max(highest, copy->promotion_number);
  return highest + 1;
}

void record_old_copy(state::Draft& draft, VolumeCopyId id) {
  const Ref<VolumeCopy> copy = draft.find<VolumeCopy>(id);
  record_sound_copy(draft, *copy);
  inherit_promotion(draft, *copy);
}

// On a disk that is full, a first pass fails before there is a mirror that could report it.
bool needs_room(const state::Draft& draft, const VolumeMirror& mirror) {
  const Ref<Node> node = draft.node(mirror.node_id);
  if (!node || mirror.is_discarded) return false;
  return mirror.lacks_room || (!mirror.is_complete && node->description.board.lacks_room);
}

void discard_old_copies(state::Draft& draft, const Node& node) {
  const bool is_for_mirror = has_mirror_without_room(draft, node.id);
  if (!is_for_mirror && !node.description.board.lacks_room) return;
  OldCopies all;
  // The copies on the node, by their promotion and by the name of their group or their own.
  std::map<std::pair<uint64_t, std::string>, std::vector<VolumeCopy>> groups;
  for (const Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) {
    if (!copy->is_old_copy() || copy->is_discarded() || copy->is_absent()) continue;
    // Displaced files are only a part of a volume, so they are no reason to delete a whole copy.
    if (copy->is_old_copy(SetAsideReason::kDisplaced)) continue;
    if (copy->meta.created_index == 0) continue;  // it has no age until it is committed
    all[copy->set_aside->original_name].push_back(copy);
    if (copy->node_id == node.id)
      groups[{copy->promotion_number, copy->group.empty() ? copy->name : copy->group}].push_back(
          *copy);
  }
  for (auto& [key, group] : groups) {
    for (VolumeCopy& copy : group)
      copy.discard_reason =
          reason_to_discard(draft, copy, all[copy.set_aside->original_name], is_for_mirror);
    if (!std::ranges::all_of(group, &VolumeCopy::is_discarded)) continue;
    for (VolumeCopy& copy : group) draft.put(std::move(copy));
  }
}

}  // namespace es::volumes
