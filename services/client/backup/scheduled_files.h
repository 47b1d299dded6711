#pragma once
// Reads the files of the scheduled backups from the board with the disk, through any manager. They are
// still encrypted on the way.

#include "core/wire/backup_stream.h"
#include "services/client/backup/backup_reader.h"

namespace es::client::backup {

// Returns true if the last part of the path is the name of a scheduled backup.
bool is_scheduled_name(std::string_view path);

// Returns the oldest file first. Errors: those of the API, as without a schedule; those of the disk.
Result<std::vector<wire::StoredBackup>> list_scheduled(const std::string& endpoint);

// Opens the file with the name that ends `path`, and its base. The result keeps a connection.
// Errors: those of list_scheduled() and BackupReader; kNotFound.
Result<std::shared_ptr<BackupReader>> open_scheduled(const std::string& endpoint,
                                                     const std::string& path,
                                                     std::string_view passphrase, Reading reading);

}  // namespace es::client::backup
