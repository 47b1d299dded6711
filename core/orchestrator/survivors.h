#pragma once
// Brings the tables of a restored cluster in line with what its boards really have
// (docs/internals/design/volumes.md#restores).

#include "core/base/prng.h"
#include "core/state/draft.h"
#include "core/wire/restore.h"

namespace es::orchestrator {

// Returns true if a member that the tables do not know may have joined after the backup from which
// they were restored.
bool may_have_joined_after_backup(const Cluster& cluster, NodeId node);

// Adds a node that has yet to send its report.
void add_unconfirmed_node(state::Draft& draft, Node node);

// Confirms the node: records its volumes, forgets the tasks that it does not have, and adopts
// those that were created after the backup. One with another specification than the backup's is held
// (Task::is_held). No effect on a node that is confirmed. Pre: the statuses and volumes are sanitized; the rest is not trusted.
void record_survivor(state::Draft& draft, NodeId node, const wire::SurvivorReport& report,
                     Prng& prng);

}  // namespace es::orchestrator
