#pragma once
// Converts a project to the objects that it needs in the cluster.

#include "services/client/compose/service_builder.h"

namespace es::client::compose {

// Returns the entry below `services` from which `service` was made.
inline const Value& definition_of(const Project& project, const StackService& service) {
  return *project.document["services"].find(service.name().substr(project.name.size() + 1));
}

// Reads the files of secrets and configs. Errors: kInvalid, kUnsupported.
Result<Stack> plan_stack(Project& project);

}  // namespace es::client::compose
