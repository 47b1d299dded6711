#pragma once
// Stack: the objects that a project needs in the cluster, as requests of Docker's API.

#include <vector>

#include "services/client/compose/service_builder.h"
#include "services/shared/schema/stack.h"

namespace es::client::compose {

using schema::StackObject;

// Returns the objects in dependency order. Reads the files of secrets and configs. Errors:
// kInvalid.
Result<std::vector<StackObject>> plan_stack(Project& project);

}  // namespace es::client::compose
