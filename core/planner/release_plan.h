#pragma once
// ReleasePlan: the commands for a request for a release. All of them have been tried on a draft, so
// a request that has a fault is refused before anything changes.

#include <set>
#include <string>
#include <vector>

#include "core/orchestrator/commands/command.h"
#include "core/planner/release_inputs.h"
#include "core/state/liveness.h"
#include "core/state/tables.h"

namespace es::planner {

struct ReleasePlan {
  // These create and update networks, secrets and configs. The release has made-up IDs for those, so
  // plan again after them.
  std::vector<orchestrator::Command> preparations;
  std::vector<std::string> preparation_lines;
  orchestrator::SubmitRelease release;
  // These are as in schema::ReleaseResponse, but lack the warnings of the leader.
  std::vector<std::string> lines;
  std::vector<std::string> warnings;
  std::vector<std::string> missing;
};

struct PlanContext {
  const state::Tables& tables;
  const state::Liveness& liveness;
  WallTime now;
  PlanTools tools;
};

// Errors: those of the commands, with the location in the file.
Result<ReleasePlan> plan_release(const PlanContext& context, const ReleaseInputs& inputs);

// What a deploy says once about the anonymous volumes of a service. `paths` is empty if they are unknown.
std::string anonymous_data_note(const std::string& service, const std::set<std::string>& paths);

}  // namespace es::planner
