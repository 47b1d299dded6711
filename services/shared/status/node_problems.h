#pragma once
// The problems of one node: its liveness, hardware, clock, disks and memory.

#include <vector>

#include "services/shared/schema/overview.h"

namespace es::status {

// Appends them to `all`. `node` is one of `overview.nodes`.
void check_node(const schema::Overview& overview, const schema::NodeOverview& node,
                std::vector<schema::Problem>& all);

}  // namespace es::status
