#pragma once
// Messages between a cluster that was restored from a backup and the boards that have survived
// (docs/internals/design/volumes.md#restores).

#include <cstddef>
#include <vector>

#include "core/wire/session.h"

namespace es::wire {

// Manager to node: these managers replace all earlier ones.
struct ClusterRestored {
  WallTime restored_at;  // see Cluster::restored_at
  std::vector<ManagerAddress> managers;
  bool wants_report = false;  // the sender leads, and opens no session before a SurvivorReport

  static constexpr auto kFields =
      field_list(field(1, "RestoredAt", &ClusterRestored::restored_at),
                 field(2, "Managers", &ClusterRestored::managers),
                 field(3, "WantsReport", &ClusterRestored::wants_report));
};

// For the encoded SurvivorReport::tasks. With all IDs and volumes of a node, the message must stay
// below its limit in core/identity/authorization.cpp.
constexpr size_t kMaxSurvivingTaskBytes = 512 << 10;

// This bounds the encoded users of all records in a SurvivorReport, for the same reason.
constexpr size_t kMaxSurvivingUserBytes = 128 << 10;

// The record of a host directory has no lineage, because such a directory is never copied.
struct DirectoryRecord {
  std::string path;
  std::vector<CopyUser> users;

  static constexpr auto kFields = field_list(field(1, "Path", &DirectoryRecord::path),
                                             field(2, "Users", &DirectoryRecord::users));
  bool operator==(const DirectoryRecord&) const = default;
};

// Node to leader: what the node has. The backup may be much older.
struct SurvivorReport {
  std::vector<Task> tasks;          // that should run and have not ended, as last observed
  std::vector<TaskId> other_tasks;  // all others that it knows
  VolumeInventory inventory;
  std::vector<DirectoryRecord> directories = {};

  static constexpr auto kFields = field_list(field(1, "Tasks", &SurvivorReport::tasks),
                                             field(2, "OtherTasks", &SurvivorReport::other_tasks),
                                             field(3, "Inventory", &SurvivorReport::inventory),
                                             field(4, "Directories", &SurvivorReport::directories));
};

}  // namespace es::wire
