#pragma once
// Takes a stopped project over from the Docker on this board. Of Docker's, it changes only
// the restart policy of the project's containers.

#include "services/client/compose/stack.h"
#include "services/client/console/console.h"
#include "services/client/stack/stack_objects.h"
#include "services/shared/schema/stack.h"

namespace es::client {

// Errors: kPrecondition if Docker runs a container of the project. A Docker that does not answer runs none.
Status check_compose_stopped(const compose::Project& project);

// Copies the volumes and the images that Docker has for the project, and adapts the request to them. A
// dry run only prints that. `created` gets the new volumes, also after an error. Errors:
// kPrecondition, kLimit if room is short; those of the daemon.
Status adopt_project(const Console& console, const std::string& endpoint,
                     const compose::Project& project, schema::ReleaseRequest& request,
                     StackObjects& created);

// Turns off the restart policy of Docker's containers of the project, which would otherwise write to the
// stack's directories after the next boot. Errors: kPrecondition.
Status retire_containers(const Console& console, const compose::Project& project);

}  // namespace es::client
