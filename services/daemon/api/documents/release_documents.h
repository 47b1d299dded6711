#pragma once
// What clients see of releases. Pre: this node is a manager.

#include "services/daemon/api/backends.h"
#include "services/shared/schema/overview.h"
#include "services/shared/schema/stack.h"

namespace es::daemon::api {

// Describes the releases of a request, with all their services. If `stack` is not empty, only that
// stack counts; if `request_id` is, its services as they are. Errors: kNotFound.
Result<schema::ReleaseProgress> release_progress(const Backends& backends,
                                                 const std::string& request_id,
                                                 const std::string& stack);

std::vector<schema::Release> release_history(const Backends& backends, const std::string& stack);

std::vector<schema::StackOverview> stack_overviews(const Backends& backends);

}  // namespace es::daemon::api
