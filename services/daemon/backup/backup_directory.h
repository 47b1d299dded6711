#pragma once
// BackupDirectory: the scheduled backups of one cluster in a directory. It touches no file with
// another kind of name (docs/formats/backup.md). All functions block.

#include <map>
#include <string>
#include <string_view>

#include "core/wire/backup_stream.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/write_pacer.h"

namespace es::daemon {

class BackupDirectory {
 public:
  explicit BackupDirectory(wire::BackupDestination destination);
  ~BackupDirectory();  // removes the new file, unless it was kept
  BackupDirectory(const BackupDirectory&) = delete;
  BackupDirectory& operator=(const BackupDirectory&) = delete;

  // Call these in their order, and none after an error. Errors of all: kIo.

  // Creates the new file. `data_dir` is that of the daemon. Errors: also kPrecondition if the
  // directory is missing, or is not on a disk of its own.
  Status create(const std::string& data_dir);
  // Errors: also kLimit if the disk would have too little space left.
  Status append(std::string_view bytes);
  // Makes the file durable, and opens it so that reads come from the disk, not from the cache.
  Result<os::FileHandle> reopen();
  // Each gives the file its name, and returns that. The first also removes the oldest backups.
  Result<std::string> keep_verified();
  Result<std::string> keep_incomplete();

 private:
  Status check_disk(const std::string& data_dir) const;
  // Returns the names of the complete backups by their numbers, so the oldest first.
  Result<std::multimap<uint64_t, std::string>> list() const;
  Status sync() const;
  Status rename_to(const std::string& name) const;
  Status remove(const std::string& name) const;

  const wire::BackupDestination destination_;
  const std::string prefix_;  // of all names
  const std::string partial_name_;
  // Everything is relative to it, so nothing reaches the card if the disk is unmounted meanwhile.
  os::FileHandle directory_;
  os::FileHandle file_;
  os::WritePacer pacer_;
};

}  // namespace es::daemon
