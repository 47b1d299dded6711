#pragma once
// One lost board causes many problems. People see them as one, with its consequences below it.

#include <vector>

#include "services/shared/schema/overview.h"

namespace es::status {

// Sets `caused_by` of the problems that follow from a node which has a problem of its liveness.
void mark_consequences(const schema::Overview& overview, std::vector<schema::Problem>& problems);

}  // namespace es::status
