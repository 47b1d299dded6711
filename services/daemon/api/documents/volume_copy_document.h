#pragma once
// A copy of a volume as the tables know it, for `volume ls`, `volume move` and `status`.

#include "core/state/tables.h"
#include "core/volumes/mount_index.h"
#include "services/shared/schema/volume_copy.h"

namespace es::daemon::api {

schema::VolumeOverview volume_overview(const state::Tables& tables, const VolumeCopy& copy);
// Adds VolumeOverview::group, which only the overview of the cluster has.
schema::VolumeOverview with_group(schema::VolumeOverview out, volumes::MountIndex& mounts,
                                  const state::Ref<VolumeCopy>& copy);

}  // namespace es::daemon::api
