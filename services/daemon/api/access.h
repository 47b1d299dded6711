#pragma once
// Checks whether this node can serve a request, depending on its role in the cluster. The messages
// are Docker's.

#include "core/base/result.h"
#include "services/daemon/api/backends.h"

namespace es::daemon::api {

// Errors: kUnavailable.
Status check_manager(const LocalStatus& status);

// True if the node must leave its cluster before an init or a join. False while one of these is in
// progress: then MembershipBackend returns the error.
bool has_to_leave_first(const LocalStatus& status);

}  // namespace es::daemon::api
