#pragma once
// The steps of `edgeswarm restore` (docs/internals/design/volumes.md#restores).

#include <map>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/model/lineage.h"
#include "core/model/meta.h"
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

// POST /restore/volumes/{name}/plan has this body.
struct RestoreQuery {
  NodeId from;                                // the node that had the volume
  std::string from_name;                      // in the backup
  std::map<std::string, int64_t> size_bytes;  // of that node's volumes, by their names
  // Of the volumes that were saved together, by their names.
  std::map<std::string, Lineage> saved = {};
  bool is_requested = false;  // `volume restore` asks, because that node is lost

  static constexpr auto kFields = field_list(
      field(1, "From", &RestoreQuery::from), field(2, "FromName", &RestoreQuery::from_name),
      field(4, "Sizes", &RestoreQuery::size_bytes), field(5, "Saved", &RestoreQuery::saved),
      field(6, "Requested", &RestoreQuery::is_requested));
};

// The response to that.
struct RestorePlan {
  std::string node;          // the ID of the node that gets the data; empty if none can take it
  bool is_imported = false;  // an interrupted restore has brought the data there
  std::string hostname;
  bool is_done = false;           // an interrupted restore has also bound it
  std::string wait_reason = {};   // why no node can take the data now; empty if one can
  bool has_newer_mirror = false;  // the node needs no data, but a promotion
  bool has_older_copy = false;    // the node has the volume, but in an older state than the backup

  static constexpr auto kFields = field_list(
      field(1, "Node", &RestorePlan::node), field(2, "Imported", &RestorePlan::is_imported),
      field(3, "Hostname", &RestorePlan::hostname), field(4, "Done", &RestorePlan::is_done),
      field(5, "WaitReason", &RestorePlan::wait_reason),
      field(6, "NewerMirror", &RestorePlan::has_newer_mirror),
      field(7, "OlderCopy", &RestorePlan::has_older_copy));
};

// The body of POST /restore/nodes/{id}: a node as the backup has it.
struct LostNode {
  std::string name;
  Labels labels;

  static constexpr auto kFields =
      field_list(field(1, "Name", &LostNode::name), field(2, "Labels", &LostNode::labels));
};

}  // namespace es::schema
