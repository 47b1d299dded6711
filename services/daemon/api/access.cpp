#include "services/daemon/api/access.h"

#include "core/membership/lifecycle.h"

namespace es::daemon::api {

Status check_manager(const LocalStatus& status) {
  if (status.is_manager && status.state == SwarmState::kActive) return {};
  if (status.state == SwarmState::kInactive) {
    return unavailable(
        "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to "
        "connect this node to swarm and try again.");
  }
  if (status.state == SwarmState::kLocked) return membership::swarm_is_locked();
  if (!status.error.empty()) return Error{Errc::kUnavailable, status.error, status.reason};
  return unavailable(
      "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster "
      "state. Please run this command on a manager node or promote the current node to a manager.");
}

bool has_to_leave_first(const LocalStatus& status) {
  return status.state == SwarmState::kActive || status.state == SwarmState::kError;
}

}  // namespace es::daemon::api
