#pragma once
// /volumes: those of this node.

#include <vector>

#include "services/api/call.h"

namespace es::api {

// As `docker system df` wants them, but without sizes. Pre: control.volumes().
Json volume_usages(ClusterControl& control, const std::vector<Volume>& volumes);

}  // namespace es::api
