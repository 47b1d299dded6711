#pragma once
// Keeps the cluster's records of volumes in step with the nodes and their tasks.

#include <vector>

#include "core/base/prng.h"
#include "core/model/volume_copy.h"
#include "core/state/bounds.h"
#include "core/state/draft.h"
#include "core/wire/session.h"

namespace es::volumes {

// No more unbound copies are recorded above this number of rows, so that no node can use up those
// that bindings need.
constexpr size_t kMaxReportedCopies = state::kMaxRows / 2;

// Records `volumes`, all named volumes of the node. A copy that is missing in them is deleted with
// its binding, unless a task is about to create it. Call this after the statuses of the same report
// were written.
void record_inventory(state::Draft& draft, NodeId node, const std::vector<VolumeSummary>& volumes,
                      Prng& prng);

// Does the same, but does not compare new copies with their rivals.
void record_volumes(state::Draft& draft, NodeId node, const std::vector<VolumeSummary>& volumes,
                    Prng& prng);

// Records the progress of the node's moves, and which of its mirrors are complete or gone. Call this
// after record_inventory().
void record_mirrors(state::Draft& draft, NodeId node, const wire::VolumeInventory& inventory);

// Updates the records of the host paths that tie slots to the node, and ties the tasks that have
// started there without one.
void record_host_paths(state::Draft& draft, NodeId node, const HostPaths& paths);

// Binds the volumes that the service's tasks use. This changes something only for tasks that were
// placed before the cluster had bindings.
void bind_volumes_in_use(state::Draft& draft, const Service& service);

// Takes wire::VolumeInventory::unfenced_writers. The fact is stored, because the node may be the leader,
// and the next one must not replace these tasks either.
void record_unfenced_writers(state::Draft& draft, NodeId node, const std::vector<TaskId>& writers);

}  // namespace es::volumes
