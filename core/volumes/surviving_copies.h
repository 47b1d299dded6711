#pragma once
// Records the copies that a board has when it first reports after a restore
// (docs/internals/design/volumes.md#copies).

#include "core/base/prng.h"
#include "core/state/draft.h"
#include "core/wire/restore.h"

namespace es::volumes {

// A bound copy that the node lacks becomes missing. Each copy that it has gets its slots and its mirror
// settings from its record, and is compared with its rivals.
void record_surviving_copies(state::Draft& draft, const Node& node,
                             const wire::SurvivorReport& report, Prng& prng);

// Returns true if the task has open a copy that its slot must not use, or not until the user has chosen.
bool mounts_unusable_copy(const state::Draft& draft, const Node& node, const Task& task);

}  // namespace es::volumes
