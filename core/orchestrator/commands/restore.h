#pragma once
// The last steps of `edgeswarm restore`: new boards take the places of lost ones, the volumes of these
// get their data from the backup, and the cluster begins to schedule again
// (docs/decisions/0056-backup-and-restore.md).

#include <map>
#include <string>

#include "core/model/disk_space.h"
#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// One volume of a backup.
struct RestoreRequest {
  std::string name;
  NodeId from;                 // the node that had it
  std::string from_name = {};  // the name of that node in the backup
  NodeId manager = {};         // the node that restores
  // The sizes of that node's volumes in the backup, by their names.
  std::map<std::string, int64_t> size_bytes = {};
  // The disks for volumes. A node that is missing here has not answered, and gets nothing.
  std::map<NodeId, DiskSpace> disks = {};
};

struct RestoreTarget {
  // Empty if the volume waits, or if it belongs to a board and each node has one of that name.
  NodeId node = {};
  std::string wait_reason = {};  // why no node can take the volume now; empty if one can
};

// Returns the node that should get the data. Errors: kConflict with the reason if it is not needed.
Result<RestoreTarget> restore_target(const state::Draft& draft, const RestoreRequest& request);

Result<CommandResult> restore_volume(const RestoreVolume& command, state::Draft& draft);
Result<CommandResult> replace_lost_node(const ReplaceLostNode& command, state::Draft& draft);
// Its warnings name the bound volumes whose tasks will wait.
Result<CommandResult> finish_restore(state::Draft& draft);

}  // namespace es::orchestrator
