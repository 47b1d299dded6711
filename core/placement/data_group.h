#pragma once
// DataGroup: the services that share data with one service, directly or through others. They must
// run on one node, so the first of them chooses it for all
// (docs/internals/design/volumes.md#bindings). Without Compose's defaults, services with several
// replicas have a copy on each node, and are in no group unless they have an affinity.

#include <string>
#include <vector>

#include "core/placement/candidate.h"
#include "core/state/draft.h"

namespace es::placement {

// Removes those from `passing`, which are indexes into `candidates`, on which the task could not be
// with its group. Returns the pending reason if none is left.
std::string keep_with_group(const state::Draft& draft, const Task& task,
                            const Candidates& candidates, std::vector<size_t>& passing);

// Returns true if one of the two may write to a volume or a host path that the other mounts.
bool shares_data(const TaskSpec& first, const TaskSpec& second);

// Returns the newest task of the service that has left anonymous volumes on its node; null if none has.
state::Ref<Task> task_with_kept_volumes(const state::Draft& draft, ServiceId service);

// Returns the host paths of the task and of its group, with those that a release is about to add.
std::vector<BindSource> sources_of_group(const state::Draft& draft, const Task& task);

}  // namespace es::placement
