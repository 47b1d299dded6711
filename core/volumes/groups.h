#pragma once
// The volumes that are mounted together are mirrored together, to one node and as of one instant
// (docs/internals/design/volumes.md#mirrors).

#include "core/volumes/owner_check.h"

namespace es::volumes {

// Gives the volumes that are mounted together with `copy` the settings that their services ask for,
// if these have changed, and sets VolumeCopy::group.
void reconcile_group(state::Draft& draft, const state::Ref<VolumeCopy>& copy);

// Returns a warning for each part of the service's data that its mirror leaves out.
std::vector<std::string> mirror_warnings(const ServiceSpec& spec);

}  // namespace es::volumes
