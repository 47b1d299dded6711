#pragma once
// A build that a rollback has taken back stays loaded under its name. A deploy withholds it from the
// services that it does not change otherwise (docs/internals/design/releases.md#deploys).

#include <string>
#include <vector>

#include "core/planner/release_inputs.h"
#include "core/state/draft.h"

namespace es::planner {

// Sets release.offered_builds, and gives their running images back to the services of `release` whose
// build is withheld. Returns a line for the user about each of them. `draft` has the secrets and
// configs of the request, but not its release.
std::vector<std::string> withhold_builds(const state::Draft& draft, const ReleaseInputs& inputs,
                                         StackRelease& release);

}  // namespace es::planner
