#pragma once
// Binds the copies that a task mounts (docs/internals/design/volumes.md#bindings).

#include "core/state/volume_bindings.h"

namespace es::volumes {

// Binds the task's volumes on its node, and claims them for its slot. Leaves abandoned and exempt
// copies as they are. Binds a host path only if `paths`, the report of that node, shows that it
// holds data. Pre: may_be_bound(service).
void bind_volumes(state::Draft& draft, const Service& service, const Task& task,
                  const HostPaths& paths = {});

}  // namespace es::volumes
