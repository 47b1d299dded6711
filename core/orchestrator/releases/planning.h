#pragma once
// Decides what a release will do with each service of its stack, and why.

#include "core/base/result.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Completes a release that a client has asked for, except for its ID. `earlier`: the releases of its
// stack. `spared`: as in SubmitRelease. Errors: kInvalid if it has a service twice, or a cycle of dependencies.
Result<StackRelease> plan_release(const state::Draft& draft, const Releases& earlier,
                                  StackRelease release, bool prunes, WallTime wall,
                                  const std::vector<std::string>& spared = {});

}  // namespace es::orchestrator
