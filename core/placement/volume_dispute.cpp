#include "core/placement/volume_dispute.h"

#include <algorithm>

#include "core/state/volume_bindings.h"

namespace es::placement {

PendingReason dispute_reason(const state::Draft& draft, const std::string& name,
                             const VolumeClaim& claim) {
  std::vector<state::Ref<VolumeCopy>> copies = draft.copies_named(name);
  std::erase_if(copies, [](const auto& copy) { return copy->state != CopyState::kBound; });
  if (std::ranges::any_of(copies, [&](const auto& copy) { return copy->has_claim(claim); }))
    std::erase_if(copies, [&](const auto& copy) { return !copy->has_claim(claim); });

  const VolumeCopy* newer = nullptr;
  const VolumeCopy* older = nullptr;
  for (const state::Ref<VolumeCopy>& copy : copies) {
    if (copy->is_disputed && newer == nullptr)
      newer = copy.get();
    else if (older == nullptr || copy->is_missing)
      older = copy.get();
  }
  if (older == nullptr || (newer == nullptr && !older->is_missing)) return {};
  const std::string& owner = state::hostname_of(draft, *older);
  const std::string other = newer == nullptr ? "" : state::hostname_of(draft, *newer);
  std::string text = "volume " + name;
  if (older->replaced_created_at != WallTime{})
    text += " was restored from the backup to " + owner;
  else
    text += " is on " + owner + " according to the backup";
  if (older->is_missing) text += ", but is no longer there";
  if (const VolumeMirror* mirror = state::newest_mirror(*older); mirror && newer == nullptr) {
    return PendingReason::advising(text + "; to start with its mirror on " +
                                       state::hostname_of(draft, mirror->node_id) + ", run",
                                   "edgeswarm volume promote " + name + " --node " + owner);
  }
  if (newer == nullptr)
    text += "; to start without its data";
  else
    text += "; " + other + " has a copy that may be newer; to use that one";
  return PendingReason::advising(text + ", run",
                                 "edgeswarm volume release " + name + " --node " +
                                     (owner == other ? older->node_id.to_string() : owner));
}

}  // namespace es::placement
