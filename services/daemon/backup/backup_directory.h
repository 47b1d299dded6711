#pragma once
// BackupDirectory: the scheduled backups of one cluster in a directory. It touches no file with
// another kind of name (docs/internals/formats/backup.md). All functions block.

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "core/model/backup_files.h"
#include "core/model/disk_space.h"
#include "core/wire/backup_stream.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/write_pacer.h"

namespace es::daemon {

class BackupDirectory {
 public:
  // It is called with the name of each backup that has expired.
  using OnRemoved = std::function<void(const std::string&)>;
  using OnProgress = std::function<Status()>;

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
  // Chooses the base. It reads that if its check is due, and each full file for which this run may remove an
  // older one. It calls `on_progress` every few seconds meanwhile. Errors: also those of `on_progress`.
  Result<wire::BackupOffer> make_offer(const OnProgress& on_progress);
  // If the disk is full, this removes the spare full file and damaged ones. Errors: also kLimit if the disk
  // would still have too little space left; kCorrupt if the base turns out to be damaged.
  Status append(std::string_view bytes);
  // Returns the file at that offset. The new one is made durable first, and is read from the disk, not
  // from the cache. Errors: also kInvalid if there is no base.
  Result<os::FileHandle> open_at(const wire::BackupRead& request);
  // Gives the new file its name, which it returns, and removes the files that have expired. Errors: also
  // kInvalid if there is no base.
  Result<std::string> keep(const wire::BackupKeep& request);

 private:
  // The members are the arguments of expired_files() and removable_files().
  struct Retention {
    uint32_t keep;
    uint32_t keep_incomplete;
    size_t kept_full_files;

    std::vector<BackupFile> removable(const std::vector<BackupFile>& files) const;
    // Returns the same as if each file that was not checked were sound.
    std::vector<BackupFile> removable_at_best(std::vector<BackupFile> files) const;
  };

  Retention on_full_disk() const { return {destination_.spec.keep, 1, 1}; }
  Status open_directory();
  Status check_disk(const std::string& data_dir) const;
  // Returns the oldest file first.
  Result<std::vector<BackupFile>> list() const;
  os::FileHandle open_stored(const BackupFile& file) const;
  // Reads a full file from the disk, unless this run has done that, and records whether it is sound.
  Status check(BackupFile& file, const OnProgress& on_progress);
  // Checks the full files of at most `max_bytes` on whose soundness a removal depends.
  Status check_successors(std::vector<BackupFile>& files, const Retention& retention,
                          uint64_t max_bytes, const OnProgress& on_progress);
  // Returns the space of the disk as if make_room() had run.
  DiskSpace space_at_best(const std::vector<BackupFile>& files) const;
  Status make_room(uint64_t bytes);
  Status remove_all(const std::vector<BackupFile>& files) const;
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
  os::FileHandle base_;  // empty if none was offered
  uint32_t base_number_ = 0;
  uint32_t number_ = 0;  // of the new file
  bool is_on_volumes_disk_ = false;
  std::map<uint32_t, bool>
      is_sound_;  // for the full files that this run has read, by their numbers
};

}  // namespace es::daemon
