#pragma once
// Makes a backup from the data directory of a manager that does not start.

#include "services/client/backup/backup_source.h"

namespace es::client::backup {

// Writes nothing to `directory`, and asks for the unlock key if it needs one. Errors: those of
// `out`; kConflict if a daemon uses it; kPrecondition if it is not a manager's; kCorrupt or kIo if
// no state is readable; kInvalid.
Status copy_data_directory(const Console& console, const std::string& directory,
                           Selection selection, BackupWriter& out);

}  // namespace es::client::backup
