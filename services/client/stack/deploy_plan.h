#pragma once
// Decides a deploy from the wanted stack and a snapshot of the cluster
// (docs/internals/design/releases.md#project-files). It reads and prints nothing, so a deploy, a dry
// run and a bundle reach the same rules, and tables test them.

#include <string>
#include <vector>

#include "core/model/stack_definition.h"
#include "services/client/stack/deploy_facts.h"
#include "services/client/stack/project_path.h"

namespace es::client {

struct WantedStack {
  std::string name;
  ProjectStack project;
  bool is_forced = false;       // A service may start without data that it has had.
  bool is_from_bundle = false;  // Its sender cannot be asked.
  bool prunes = false;          // These two are as in schema::ReleaseRequest.
  std::vector<std::string> spared = {};
};

struct DeployPlan {
  // If there are questions, the other members are void. Add the answers to the facts, and plan again.
  DeployQuestions questions;
  // These large paths lack their DeployFacts::file_images, and `stack` is void until they have them.
  std::vector<BoundPath> uploads;
  Stack stack;  // Configs, images and volumes have taken the place of the relative bind mounts.
  std::vector<std::string> lines;
  std::vector<std::string> warnings;
  std::vector<Merge> merges;
};

// Errors: kInvalid if a path is needed and cannot travel; kPrecondition if data would be lost or
// hidden; those of decide_merge().
Result<DeployPlan> plan_deploy(const WantedStack& wanted, const DeployFacts& facts);

}  // namespace es::client
