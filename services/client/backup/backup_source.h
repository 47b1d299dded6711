#pragma once
// Makes a backup from a running manager. A part that cannot be read is recorded with its error, and the
// others follow.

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

}  // namespace es::client::backup
