#pragma once
// The steps of `edgeswarm restore` (docs/decisions/0056-backup-and-restore.md).

#include <string>
#include <vector>

#include "core/base/id.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// GET /restore
struct RestoreProgress {
  ClusterId cluster;
  bool is_in_progress = false;
  bool is_self_confirmed = false;        // the restoring node has reported its volumes
  std::vector<std::string> confirmed;    // the other nodes that have reported theirs
  std::vector<std::string> unconfirmed;  // the nodes of the backup that have not
  std::string backup;                    // identifies the file

  static constexpr auto kFields =
      field_list(field(1, "Cluster", &RestoreProgress::cluster),
                 field(2, "InProgress", &RestoreProgress::is_in_progress),
                 field(3, "SelfConfirmed", &RestoreProgress::is_self_confirmed),
                 field(4, "Confirmed", &RestoreProgress::confirmed),
                 field(5, "Unconfirmed", &RestoreProgress::unconfirmed),
                 field(6, "Backup", &RestoreProgress::backup));
};

// GET /restore/volumes/{name}
struct RestorePlan {
  std::string node;          // the ID of the node that gets the data; empty if none can take it
  bool is_imported = false;  // an interrupted restore has brought the data there
  std::string hostname;
  bool is_done = false;  // an interrupted restore has also bound it

  static constexpr auto kFields = field_list(
      field(1, "Node", &RestorePlan::node), field(2, "Imported", &RestorePlan::is_imported),
      field(3, "Hostname", &RestorePlan::hostname), field(4, "Done", &RestorePlan::is_done));
};

}  // namespace es::schema
