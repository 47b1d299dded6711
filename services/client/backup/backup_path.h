#pragma once
// Opens the backup that a user has named, and its base.

#include "platform/linux/os/file_handle.h"
#include "services/client/backup/backup_reader.h"

namespace es::client::backup {

// Opens `file`, whose name is `path`, and the base that lies beside it. For "-", the base is in the
// working directory. A pipe can be read only with Reading::kAll, and no part of it afterwards.
// Errors: those of BackupReader; kNotFound or kIo, with the name of the base if it is at fault.
Result<std::shared_ptr<BackupReader>> open_with_base(os::FileHandle file, const std::string& path,
                                                     std::string_view passphrase, Reading reading);

// Returns the ID of the cluster whose full backup the file is; empty if it is no such file, or has another
// passphrase. It reads only the state.
std::string cluster_of_backup(const std::string& path, std::string_view passphrase);

}  // namespace es::client::backup
