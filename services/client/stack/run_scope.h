#pragma once
// `stack run` copies a service of the cluster. For one that is not deployed, it first deploys the
// dependencies that are missing, as `docker compose run` starts them. It then creates the service without
// a task, as a template that is in no release.

#include <set>
#include <string>

#include "services/client/stack/project_path.h"

namespace es::client {

// Returns the full names of all that the service depends on, directly or not.
std::set<std::string> prerequisites_of(const Stack& stack, const std::string& service);

// Removes the other services, and the data that only they mount.
void keep_only(ProjectStack& project, const std::set<std::string>& kept);

// Takes the tasks, the ports and the schedule from a service.
void make_template(ServiceSpec& spec);

}  // namespace es::client
