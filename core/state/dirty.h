#pragma once
// Checks whether a task is out of date. The API's filter `_up-to-date` uses this, too.

#include "core/model/node.h"
#include "core/model/service.h"
#include "core/model/task.h"

namespace es::state {

// Returns false if the task already runs the service's current spec. `node`: the task's node, or
// nullptr. If only the placement changed and the node still satisfies it, the task is not dirty.
bool is_dirty(const Service& service, const Task& task, const Node* node);

}  // namespace es::state
