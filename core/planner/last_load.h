#pragma once
// A user who loads a build and then deploys means that build. But the image of a manager wins over a
// worker's (docs/internals/design/images.md#loaded-images), so the deploy could succeed without it.

#include "core/planner/release_inputs.h"
#include "core/state/draft.h"

namespace es::planner {

// Only this manager and the boards that run the service count, so that no other worker can refuse a
// release. `draft` does not have the release yet. Errors: kPrecondition if one of these boards has got
// a build since the stack's last release, and a service of `release` would not get it.
Status check_delivers_last_load(const state::Draft& draft, const ReleaseInputs& inputs,
                                const StackRelease& release);

}  // namespace es::planner
