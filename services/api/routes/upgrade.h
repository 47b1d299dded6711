#pragma once
// The state of the cluster's last upgrade, which the overview shows, too.

#include "services/api/call.h"

namespace es::api {

// Has the members ID, Name, Rollback, State, Error and Activity. Pre: this node is a manager.
Json upgrade_summary(const Call& call);

}  // namespace es::api
