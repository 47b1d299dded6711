#pragma once
// What clients see of releases. Pre: this node is a manager.

#include <set>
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

// What a deploy says once about the anonymous volumes of a service. `paths` is empty if they are unknown.
std::string anonymous_data_note(const std::string& service, const std::set<std::string>& paths);

}  // namespace es::daemon::api
