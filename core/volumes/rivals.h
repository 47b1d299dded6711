#pragma once
// Decides between the copies of a volume that meet after a restore
// (docs/internals/design/volumes.md#copies):
//   1. A copy that a user has chosen, or that a task has opened since the restore, stays in use.
//   2. Otherwise, a descendant wins, if its tasks may run on its node.
//   3. Otherwise, the copy that the tables bind stays if it is newer, or if a task has it open.
//   4. Otherwise, both stay bound as a split brain, and their tasks wait for the user.
// Each copy that loses is set aside. The volumes that a task needs together get one decision.

#include <vector>

#include "core/state/draft.h"

namespace es::volumes {

// A copy that a board has reported, and that may contest one that the tables bind.
struct Challenger {
  VolumeCopyId id;
  std::vector<VolumeClaim> claims = {};  // The slots that have used it, as its board says.
  // Nothing shows whose data it has, so it contests each bound copy of its name.
  bool is_unexplained = false;
  // A job has used it. The slots of a job claim nothing, so it contests each copy without claims.
  bool is_of_job = false;
};

// Binds each challenger for its claims, or sets it aside. Pre: all are on one node.
void resolve_rivals(state::Draft& draft, const std::vector<Challenger>& challengers);

// Ends VolumeCopy::is_provisional if a task has the copy open.
void confirm_if_in_use(state::Draft& draft, const VolumeCopy& copy);

// Returns a copy between which and `copy` the user must choose; null if there is none.
state::Ref<VolumeCopy> split_brain_rival(const state::Draft& draft, const VolumeCopy& copy);

// Returns true if the copy's node is gone, has not reported since the restore, or lacks the copy.
bool is_lost(const state::Draft& draft, const VolumeCopy& copy);

// Returns false while a manager is too old for the fields of kLineageLevel.
bool knows_lineage(const state::Draft& draft);

}  // namespace es::volumes
