#pragma once
// Volume bindings: which tasks use which copies of named volumes (docs/decisions/0026).

#include <string>
#include <vector>

#include "core/model/volume_copy.h"
#include "core/state/draft.h"

namespace es::state {

// Returns true if the cluster binds volumes, and the service has tasks that can be bound: it is
// not global, and mounts a volume by name.
bool may_be_bound(const Draft& draft, const Service& service);

// The names of the bindable volumes that the task would mount on this node, in the order of its
// mounts.
std::vector<std::string> bindable_volumes(const Draft& draft, const Task& task, NodeId node,
                                          const NodeDescription& description);

// The tasks on the copy's node that mount it and have not ended.
std::vector<Ref<Task>> tasks_using(const Draft& draft, const VolumeCopy& copy);

// Binds the task's volumes on its node, and claims them for its slot. Leaves released and exempt
// copies as they are. Pre: may_be_bound(service).
void bind_volumes(Draft& draft, const Service& service, const Task& task);

// The present name of the copy's node, or its last one.
const std::string& hostname_of(const Draft& draft, const VolumeCopy& copy);

}  // namespace es::state
