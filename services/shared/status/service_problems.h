#pragma once
// The problems of one service: its tasks, its update and its schedule.

#include <vector>

#include "services/shared/schema/overview.h"

namespace es::status {

// Appends them to `all`.
void check_service(const schema::ServiceOverview& service, std::vector<schema::Problem>& all);

}  // namespace es::status
