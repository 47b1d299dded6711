#pragma once
// The leader's rules for the repairs that bundles carry (docs/internals/design/bundles.md#repairs).

#include <vector>

#include "core/model/channel.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Returns the copy as a report shows it.
MarkedVolume marked_volume(const std::vector<Channel>& channels, const VolumeCopy& copy);

// Returns the bound copy that the owner has meant. Errors: kPrecondition if it has changed since.
Result<state::Ref<VolumeCopy>> find_marked_copy(const state::Draft& draft,
                                                const MarkedVolume& volume);

// Returns null unless a channel has tried the repair.
const RepairRecord* find_repair(const std::vector<Channel>& channels, const std::string& repair);

// Both record it in `channel`. A repair that was tried is never begun again. Errors: kInvalid;
// kPrecondition if a manager is too old.
Status begin_repair(const UpdateChannel& command, Channel& channel, const state::Draft& draft);
void end_repair(const UpdateChannel& command, Channel& channel);

}  // namespace es::orchestrator
