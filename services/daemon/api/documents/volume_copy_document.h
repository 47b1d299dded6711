#pragma once
// A copy of a volume as the tables know it, for `volume ls`, `volume move` and `status`.

#include "core/state/tables.h"
#include "services/shared/schema/volume_copy.h"

namespace es::daemon::api {

schema::VolumeOverview volume_overview(const state::Tables& tables, const VolumeCopy& copy);

}  // namespace es::daemon::api
