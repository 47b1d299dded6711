#pragma once
// The volumes that `stack rm --volumes` deletes; see state::own_copies_of_stack().

#include <string>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client {

using StackVolumes = std::vector<schema::VolumeOverview>;

// Lists the volumes, and asks the user unless `is_forced`. Call this while the stack has its services,
// because these say which volumes are external. Errors: kPrecondition if the user declines; those of the daemon.
Result<StackVolumes> confirm_stack_volumes(const Console& console, const std::string& endpoint,
                                           const std::string& stack, bool is_forced);

// Returns the line that says that a project's directory stays, and how to delete it.
std::string kept_project_data_line(const std::string& volume);

// Deletes the volumes with their mirrors. Both functions spare the paths of the project to which a
// container has written. Errors: kUnavailable with the names of those that are left.
Status remove_stack_volumes(const Console& console, EngineClient& engine, const std::string& stack,
                            StackVolumes volumes);

}  // namespace es::client
