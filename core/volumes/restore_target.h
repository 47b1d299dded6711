#pragma once
// Decides whether a volume needs the data of a backup, and which node gets that
// (docs/internals/design/volumes.md#restores).

#include <map>
#include <string>

#include "core/base/result.h"
#include "core/model/disk_space.h"
#include "core/state/draft.h"

namespace es::volumes {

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
  // The volumes that were saved at the same instant, by their names. This one is among them.
  std::map<std::string, Lineage> saved = {};
  // A user has asked for this volume, and not for the cluster, because its node is lost.
  bool is_requested = false;
};

enum class RestoreStep : uint8_t {
  kImport,   // The node gets the data as a new volume.
  kNone,     // An interrupted restore has imported and bound the volume.
  kPromote,  // The node has a mirror that is newer than the backup.
  kReplace,  // The node has the volume, but in an older state than the backup.
};

struct RestoreTarget {
  // Empty if the volume waits, or if it belongs to a board and each node has one of that name.
  NodeId node = {};
  std::string wait_reason = {};  // why no node can take the volume now; empty if one can
  RestoreStep step = RestoreStep::kImport;
};

// Errors: kConflict with the reason if the data is not needed.
Result<RestoreTarget> restore_target(const state::Draft& draft, const RestoreRequest& request);

// Returns the row that the data of a cluster's backup may replace. Errors: kConflict with the reason.
Result<state::Ref<VolumeCopy>> lost_copy(const state::Draft& draft, const std::string& name,
                                         NodeId node);

// Returns the board that has joined since the restore under the name of a lost node; null if there is
// none. Two such boards are none, because either could be the wrong one.
state::Ref<Node> replacement_of(const state::Draft& draft, NodeId lost, const std::string& name);

}  // namespace es::volumes
