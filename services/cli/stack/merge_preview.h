#pragma once
// Asks the nodes what a deploy would do to the volume of a relative bind mount, before anything
// changes (docs/decisions/0064).

#include <string>

#include "services/cli/client/engine_client.h"
#include "services/cli/compose/stack.h"
#include "services/cli/console.h"
#include "services/schema/volume_copy.h"

namespace es::cli {

// The copies that may have something that a container has written, of the volumes whose names begin
// with `prefix`. Errors: those of the daemon.
Result<std::vector<schema::VolumeOverview>> copies_with_data(EngineClient& engine,
                                                             const std::string& prefix);

// Prints which files of `source`, an object of kBindKind, will arrive in the copies, and which will
// not. Returns true if the merge must remove files. Errors: kPrecondition if it would change too
// much, or if that cannot be ruled out.
Result<bool> preview_merge(const Console& console, EngineClient& engine,
                           const compose::StackObject& source,
                           const std::vector<schema::VolumeOverview>& copies);

}  // namespace es::cli
