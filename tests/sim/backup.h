#pragma once
// `edgeswarm backup create` and `edgeswarm restore` in a simulated cluster. The steps are those of
// services/client/backup; all decisions come from core/.

#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster.h"

namespace es::sim {

struct Backup {
  std::string state;                               // a snapshot of the tables
  std::vector<std::pair<NodeId, Volume>> volumes;  // with the node that had each one
};

// Saves the leader's tables, and the bound volumes of the boards that are up. Errors: kUnavailable
// without a leader.
Result<Backup> take_backup(Cluster& cluster);

// Adds a board, and restores the backup on it. Waits up to `survivor_timeout` for the old boards,
// and returns when the cluster schedules again. Errors: kPrecondition if a manager is up, and no
// board is added then; kTimeout; those of the commands.
Status restore_backup(Cluster& cluster, const Backup& backup, const std::string& name,
                      const NodeDescription& description, Duration survivor_timeout);

}  // namespace es::sim
