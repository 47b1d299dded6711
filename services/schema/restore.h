#pragma once
// The steps of `edgeswarm restore` (docs/decisions/0056-backup-and-restore.md).

#include <string>
#include <vector>

#include "core/base/id.h"
#include "services/schema/schema.h"

namespace es::schema {

// GET /restore
struct RestoreProgress {
  ClusterId cluster;
  bool is_in_progress = false;
  bool is_self_confirmed = false;        // the restoring node has reported its volumes
  std::vector<std::string> confirmed;    // the other nodes that have reported theirs
  std::vector<std::string> unconfirmed;  // the nodes of the backup that have not
  std::string backup;                    // identifies the file

  static constexpr auto fields() {
    using R = RestoreProgress;
    return field_list(field(1, "Cluster", &R::cluster), field(2, "InProgress", &R::is_in_progress),
                      field(3, "SelfConfirmed", &R::is_self_confirmed),
                      field(4, "Confirmed", &R::confirmed),
                      field(5, "Unconfirmed", &R::unconfirmed), field(6, "Backup", &R::backup));
  }
};

// GET /restore/volumes/{name}
struct RestorePlan {
  std::string node;          // the ID of the node that gets the data; empty if none can take it
  bool is_imported = false;  // an interrupted restore has brought the data there
  std::string hostname;
  bool is_done = false;  // an interrupted restore has also bound it

  static constexpr auto fields() {
    using R = RestorePlan;
    return field_list(field(1, "Node", &R::node), field(2, "Imported", &R::is_imported),
                      field(3, "Hostname", &R::hostname), field(4, "Done", &R::is_done));
  }
};

}  // namespace es::schema
