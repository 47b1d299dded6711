#pragma once
// The problems of one volume: its moves, its mirrors and its failover.

#include <vector>

#include "services/shared/schema/overview.h"

namespace es::status {

// Appends them to `all`.
void check_volume(const schema::VolumeOverview& volume, std::vector<schema::Problem>& all);

}  // namespace es::status
