#pragma once
// /volumes: those of this node. A manager also lists those that are bound to other nodes.

#include <vector>

#include "services/daemon/api/call.h"

namespace es::daemon::api {

// Returns the volumes in the format of `docker system df`, but without sizes. Pre:
// storage.volumes() is not null.
Json volume_usages(const Backends& backends, const std::vector<Volume>& volumes);

}  // namespace es::daemon::api
