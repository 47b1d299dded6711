#pragma once
// The two places from which a backup is made: a running manager, and the data directory of one
// that does not start. A part that cannot be read is recorded with its error, and the others follow.

#include <string>

#include "services/client/backup/backup_reader.h"
#include "services/client/backup/backup_writer.h"
#include "services/client/console/console.h"

namespace es::client::backup {

struct Selection {
  bool has_images = true;
  bool has_volumes = true;
  bool has_bind_volumes = false;  // also the directories of volumes with o=bind
};

// `base` is that of `out`; null for a full file. Errors: those of `out`, and of the request for the state.
Status copy_cluster(const Console& console, const std::string& endpoint, Selection selection,
                    BackupReader* base, BackupWriter& out);

// Writes nothing to `directory`, and asks for the unlock key if it needs one. Errors: those of
// `out`; kConflict if a daemon uses it; kPrecondition if it is not a manager's; kCorrupt or kIo if
// no state is readable; kInvalid.
Status copy_data_directory(const Console& console, const std::string& directory,
                           Selection selection, BackupWriter& out);

}  // namespace es::client::backup
