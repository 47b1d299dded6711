#pragma once
// Gives volumes of a running cluster the data of archives
// (docs/internals/design/volumes.md#restores).

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/model/copy_record.h"
#include "core/model/meta.h"
#include "core/state/tables.h"
#include "platform/linux/layers/byte_source.h"
#include "services/client/backup/part.h"
#include "services/client/console/console.h"
#include "services/client/console/exit_code.h"

namespace es::client::backup {

// Errors: kNotFound unless the copy that restore_volumes() would replace is on `node`, a host name or
// an ID; those of the API.
Status check_volume_on_node(const std::string& endpoint, const std::string& name,
                            const std::string& node);

struct RestoreSource {
  std::string name;  // of the volume that gets the data
  Labels labels;     // for a volume that must be created
  // Returns a tar archive, which may be compressed. It is called at most once, after the previous archive
  // was destroyed.
  std::function<Result<std::unique_ptr<layers::ByteSource>>()> open_archive;
  CopyRecord record = {};  // for a volume that must be created
  std::optional<schema::DirectoryPlace> place =
      {};                  // for a host directory, and for such a volume with o=bind
  std::string board = {};  // for the directory of a global service: the host name of its board
};

// Returns true for the host directory of a global service, of which `tables`, those of the backup, have no row.
bool is_global_directory(const state::Tables& tables, const Part& part, const SavedVolume& saved);

// Returns nothing for an ordinary volume, and if the backup does not say where the files belong. `tables`
// are those of the backup.
std::optional<schema::DirectoryPlace> place_of(const state::Tables& tables, const Part& part,
                                               const SavedVolume& saved);
// Returns the name of a volume that has this data beside the original, such as "db.restored-4fjq8c1x".
std::string other_name_of(const Part& part, const SavedVolume& saved, const char* mark);

// Imports each archive beside its volume, and then has the cluster exchange all of them during one
// stop of their tasks. A volume that no node has is created. The data goes only to `node`; if that is
// empty, to the node to which the volume is bound, or else to the node that is asked. A volume whose node
// or disk is lost goes to a node on which its tasks fit.
// Errors: those of the archives and of the API; all volumes then keep their data, or all get the new.
Status restore_volumes(const Console& console, const std::string& endpoint,
                       const std::vector<RestoreSource>& sources, const std::string& node);

// Does the same for volumes that `node` has, but does not wait for the exchange, because no task stops
// during the restore of a cluster.
Status begin_replacements(const std::string& endpoint, const std::vector<RestoreSource>& sources,
                          const std::string& node);

// Imports the archive as volume `name` on `node`. With another name than its source's, the volume is set
// aside as a copy of that one.
// Returns what the node has to say about a directory that had files; otherwise an empty text.
Result<std::string> import_source(const std::string& endpoint, const RestoreSource& source,
                                  const std::string& name, const std::string& node);

// Makes the volume that `to` has imported take the place of that on `from`. Errors: see
// orchestrator::RestoreVolume.
Status bind_imported(const std::string& endpoint, const std::string& name, NodeId from,
                     const std::string& to, bool is_requested);

}  // namespace es::client::backup
