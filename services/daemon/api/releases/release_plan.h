#pragma once
// ReleasePlan: the commands for a request for a release. All of them have been tried on a draft, so
// a request that has a fault is refused before anything changes.

#include "services/daemon/api/releases/release_inputs.h"

namespace es::daemon::api {

struct ReleasePlan {
  // These create and update networks, secrets and configs. The release has made-up IDs for those, so
  // plan again after them.
  std::vector<orchestrator::Command> preparations;
  std::vector<std::string> preparation_lines;
  orchestrator::SubmitRelease release;
  schema::ReleaseResponse response;  // without the request ID and the warnings of the leader
};

// Pre: this node is a manager. Errors: those of the commands, with the location in the file.
Result<ReleasePlan> plan_release(const Call& call, const ReleaseInputs& inputs);

}  // namespace es::daemon::api
