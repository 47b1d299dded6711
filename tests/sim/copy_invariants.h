#pragma once
// What must hold for the copies of a volume after each of their transitions (core/volumes/transitions.h).

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/limits.h"
#include "core/state/draft.h"
#include "core/state/volume_bindings.h"

namespace es::sim {

// Returns what is wrong with the copies of this name. Errors: kCorrupt.
inline Status check_copies(const state::Draft& draft, const std::string& name) {
  const std::vector<state::Ref<VolumeCopy>> copies = draft.copies_named(name);
  for (const state::Ref<VolumeCopy>& copy : copies) {
    const auto fault = [&](const std::string& what) {
      return corrupt(copy->title() + " on " + copy->hostname + " " + what);
    };
    if (copy->state != CopyState::kBound && !copy->claims.empty())
      return fault("has claims, but is not bound");
    if (copy->state == CopyState::kAbandoned &&
        (!copy->mirrors.empty() || copy->move || !copy->replacement.empty()))
      return fault("is abandoned, but is still mirrored, moved or restored");
    if (copy->mirrors.size() > kMaxMirrorsPerCopy) return fault("has too many mirrors");
    for (const state::Ref<VolumeCopy>& other : copies) {
      if (other->id == copy->id) continue;
      if (other->node_id == copy->node_id) return fault("has two rows");
      const bool shares_slot = std::ranges::any_of(
          copy->claims, [&](const VolumeClaim& claim) { return other->has_claim(claim); });
      if (shares_slot && !is_split_brain(*copy, *other))
        return fault("shares a slot with the copy on " + other->hostname +
                     ", but the user is not asked");
      if (is_split_brain(*copy, *other) && !copy->is_provisional)
        return fault("is in use, but its slot waits for the copy on " + other->hostname);
    }
  }
  return {};
}

}  // namespace es::sim
