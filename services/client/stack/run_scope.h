#pragma once
// `stack run` copies a service of the cluster. For one that is not deployed, it first deploys the
// service without a task, together with its dependencies, as `docker compose run` starts them.

#include <string>

#include "services/client/stack/project_path.h"

namespace es::client {

// Removes all that the service does not need. Pre: the stack has a service with this full name.
void narrow_for_run(ProjectStack& project, const std::string& service);

}  // namespace es::client
