#pragma once
// A task without its spec. Tasks of the same version share their spec, so entries and snapshots do
// not repeat it.

#include "core/model/task.h"

namespace es::state {

// Returns a copy of `task` with an empty spec.
Task without_spec(const Task& task);

}  // namespace es::state
