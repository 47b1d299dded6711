#pragma once
// The services with the same kAffinityLabel run on one node: the node of their data, or else that of
// their oldest task (docs/decisions/0078). For a specification without the label, all results are empty.

#include "core/state/draft.h"

namespace es::state {

inline bool has_affinity(const TaskSpec& spec) {
  return spec.container.labels.contains(kAffinityLabel);
}

// Returns all services of the group, apart from global ones.
std::vector<Ref<Service>> affinity_group(const Draft& draft, const TaskSpec& spec);
// Returns the volumes and host paths that hold the data of the group.
std::vector<Ref<VolumeCopy>> affinity_copies(const Draft& draft, const TaskSpec& spec);
// Returns the node of the group. It has none while it has neither data nor tasks.
NodeId affinity_node(const Draft& draft, const TaskSpec& spec);

}  // namespace es::state
