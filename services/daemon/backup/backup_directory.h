#pragma once
// BackupDirectory: the scheduled backups of one cluster in a directory. It touches no file with
// another kind of name (docs/internals/formats/backup.md). All functions block.

#include <functional>
#include <string>
#include <string_view>

#include "core/model/backup_files.h"
#include "core/wire/backup_stream.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/write_pacer.h"

namespace es::daemon {

class BackupDirectory {
 public:
  // It is called with the name of each backup that has expired.
  using OnRemoved = std::function<void(const std::string&)>;

  BackupDirectory(wire::BackupDestination destination, OnRemoved on_removed);
  ~BackupDirectory();  // removes the new file, unless it was kept
  BackupDirectory(const BackupDirectory&) = delete;
  BackupDirectory& operator=(const BackupDirectory&) = delete;

  // These two only read, and need no other call. Errors: kPrecondition if the directory is missing;
  // kNotFound for a name that is not in the list; kIo.
  Result<std::vector<wire::StoredBackup>> stored_files();
  Result<os::FileHandle> open_at(const wire::StoredBackupRead& request);

  // Call these in their order, and none after an error. Errors of all: kIo.

  // Creates the new file. `data_dir` is that of the daemon. Errors: also kPrecondition if the
  // directory is missing, or is not on a disk of its own.
  Status create(const std::string& data_dir);
  // Chooses the base, and reads all of it from the disk. It calls `on_progress` every few seconds
  // meanwhile. Errors: also those of `on_progress`.
  Result<wire::BackupOffer> check_base(const std::function<Status()>& on_progress);
  // Returns how much append() takes. Pre: create() has succeeded.
  uint64_t room_bytes() const;
  // Errors: also kLimit if the disk would have too little space left.
  Status append(std::string_view bytes);
  // Returns the file at that offset. The new one is made durable first, and is read from the disk, not
  // from the cache. Errors: also kInvalid if there is no base.
  Result<os::FileHandle> open_at(const wire::BackupRead& request);
  // Gives the new file its name, which it returns, and removes the files that have expired. Errors: also
  // kInvalid if there is no base.
  Result<std::string> keep(const wire::BackupKeep& request);

 private:
  Status open_directory();
  Status check_disk(const std::string& data_dir) const;
  // Returns the oldest file first.
  Result<std::vector<BackupFile>> list() const;
  Status remove_expired(uint32_t keep, uint32_t keep_incomplete) const;
  Status sync() const;
  Status rename_to(const std::string& name) const;
  Status remove(const std::string& name) const;

  const wire::BackupDestination destination_;
  const OnRemoved on_removed_;
  const std::string prefix_;  // of all names
  const std::string partial_name_;
  // Everything is relative to it, so nothing reaches the card if the disk is unmounted meanwhile.
  os::FileHandle directory_;
  os::FileHandle file_;
  os::WritePacer pacer_;
  bool is_synced_ = false;
  os::FileHandle base_;  // empty unless it has passed its check
  uint32_t base_number_ = 0;
};

}  // namespace es::daemon
