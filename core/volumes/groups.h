#pragma once
// The volumes that are mounted together are mirrored together, to one node and as of one instant
// (docs/internals/design/volumes.md#mirrors).

#include "core/volumes/owner_check.h"

namespace es::volumes {

// Gives the volumes, which are mounted_together(), the settings that their services ask for, if these
// have changed, and sets VolumeCopy::group.
void reconcile_group(state::Draft& draft, const VolumeCopies& group);

// Has other nodes delete the unwritten files of a project that would keep the copy's mirror away.
void clear_way_for_mirror(state::Draft& draft, const VolumeCopy& copy);

// Gives the volumes of the services each mirror and failover that these ask for and that is off. The
// volumes of a new service also get its times. Call this for a deploy, before it changes the services.
void turn_on_wanted_mirrors(state::Draft& draft, const std::vector<ServiceSpec>& specs);

// Returns a warning for each part of the service's data that its mirror leaves out.
std::vector<std::string> mirror_warnings(const ServiceSpec& spec);

}  // namespace es::volumes
