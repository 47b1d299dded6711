#pragma once
// Stack: the objects that a project needs in the cluster, as requests of Docker's API.

#include <string>
#include <vector>

#include "services/cli/compose/service_builder.h"

namespace es::cli::compose {

struct StackObject {
  std::string kind;  // "network", "secret", "config" or "service"
  std::string name;
  std::string location;  // prefix for messages: "compose.yaml:7: services.web: "
  Json spec;             // null: it is external, and must exist
};

// Returns the objects in dependency order. Reads the files of secrets and configs. Errors:
// kInvalid.
Result<std::vector<StackObject>> plan_stack(Project& project);

}  // namespace es::cli::compose
