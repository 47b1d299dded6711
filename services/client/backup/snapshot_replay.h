#pragma once
// SnapshotReplay: follows the records of a snapshot, which is the data of a group of volumes
// (docs/internals/formats/backup.md). It does not trust them: a worker can send anything.

#include "services/client/backup/part.h"
#include "services/client/backup/saved_tree.h"

namespace es::client::backup {

class SnapshotReplay {
 public:
  enum class Purpose : uint8_t {
    kCheck,     // the trees do not note where their data lies
    kReadBase,  // the records are those of the base
    kRead,
  };
  struct Volume {
    // The caller sets this to the files before the first record. Without it, changes are skipped.
    std::optional<SavedTree> tree = {};
    std::string merge_record = {};  // empty for a check
    size_t merge_record_bytes = 0;
    // Set if the volume is a tar archive: the position of its first mirrors::Record::kArchiveData.
    std::optional<uint64_t> archive_position = {};
  };

  SnapshotReplay(const std::vector<SavedVolume>& volumes, Purpose purpose);
  SnapshotReplay(const SnapshotReplay&) = delete;
  SnapshotReplay& operator=(const SnapshotReplay&) = delete;

  // Pre: the constructor has had this name.
  Volume& volume(const std::string& name) { return volumes_.at(name); }

  // Errors, which are final: kInvalid; kLimit; kUnavailable with the reason that the node has sent.
  Status add(mirrors::LocatedRecord next);
  bool is_committed() const { return stage_ == Stage::kCommitted; }
  // Call this after the last record. It makes the checks of an import that need no disk, and uses the
  // trees up. Returns PartEnd::ranges. Errors: kInvalid, kLimit.
  Result<Ranges> finish_check();

 private:
  enum class Stage : uint8_t { kChanges, kArchive, kCommitted, kIndex };

  Status select(const std::string& name);
  Status add_change(mirrors::LocatedRecord next);
  Status begin_index(const mirrors::LocatedRecord& next);
  Status add_to_index(const mirrors::LocatedRecord& next);

  const Purpose purpose_;
  std::map<std::string, Volume> volumes_;
  std::map<std::string, Volume>::iterator selected_ = volumes_.end();
  Stage stage_ = Stage::kChanges;
  Ranges indexes_;
  uint64_t indexed_files_ = 0;  // in the current index
  std::string last_indexed_path_;
};

}  // namespace es::client::backup
