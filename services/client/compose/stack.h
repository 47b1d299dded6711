#pragma once
// Stack: the objects that a project needs in the cluster, as requests of Docker's API.

#include <vector>

#include "services/client/compose/service_builder.h"
#include "services/shared/schema/stack.h"

namespace es::client::compose {

using schema::StackObject;

// Returns the entry below `services` from which `service` was made.
inline const Value& definition_of(const Project& project, const StackObject& service) {
  return *project.document["services"].find(service.name.substr(project.name.size() + 1));
}

// Returns the objects in dependency order. Reads the files of secrets and configs. Errors:
// kInvalid.
Result<std::vector<StackObject>> plan_stack(Project& project);

}  // namespace es::client::compose
