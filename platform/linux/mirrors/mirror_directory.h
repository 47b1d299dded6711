#pragma once
// MirrorDirectory: one mirror on the disk. Its functions block, and only one thread may use a
// mirror at a time. It becomes a volume by a rename, so it has the same "_data".
//
//   mirror           the encoded MirrorState; without it, the directory is rubbish
//   _data/           the files
//   log              small passes, which may not have reached the files on the disk (change_log.h)
//   pending/           the journal that a pass is writing
//   journal/1, 2...  a committed journal, as far as it has not been applied: one file per barrier
//   journal/mirror   the state after it
//   merged           see volumes::VolumeMerge
//   overwritten/     see UnexplainedChanges
//   ../<id>.commit   the last transaction that this mirror has decided; it outlasts a promotion

#include <optional>
#include <string>

#include "core/model/volume.h"
#include "core/model/volume_mirror.h"
#include "platform/linux/mirrors/copy_time.h"
#include "platform/linux/mirrors/record.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

// Two files for each round.
constexpr size_t kMaxJournalFiles = 1024;

// The volume that a pass copies.
struct Origin {
  Volume volume;
  NodeId node;
  WallTime data_born_at;     // of its "_data"; 0: the file system does not tell
  bool is_restored = false;  // `volume restore` has brought that directory

  static constexpr auto kFields = field_list(
      field(1, "Volume", &Origin::volume), field(2, "Node", &Origin::node),
      field(3, "DataBornAt", &Origin::data_born_at), field(4, "Restored", &Origin::is_restored));
  bool operator==(const Origin&) const = default;
};

struct MirrorState {
  Origin origin;
  std::string generation = {};  // random, and new after each change; empty: it is not complete
  CopyTime copied_at = {};
  Stamp stamp = {};
  // A prepared journal counts if the ".commit" file of this mirror has the transaction.
  VolumeMirrorId coordinator = {};
  std::string transaction = {};

  bool is_complete() const { return !generation.empty(); }
  static std::string new_generation();

  static constexpr auto kFields = field_list(
      field(1, "Origin", &MirrorState::origin), field(2, "Generation", &MirrorState::generation),
      field(3, "CopiedAt", &MirrorState::copied_at), field(4, "Stamp", &MirrorState::stamp),
      field(5, "Coordinator", &MirrorState::coordinator),
      field(6, "Transaction", &MirrorState::transaction));
};

struct LoggedPass;

// Errors of all functions: kIo.
class MirrorDirectory {
 public:
  explicit MirrorDirectory(std::string path) : path_(std::move(path)) {}

  const std::string& path() const { return path_; }
  std::string data_path() const { return path_ + "/_data"; }
  std::string pending_path() const { return path_ + "/pending"; }

  // Returns nothing if there is no mirror. One with a damaged state is not complete.
  Result<std::optional<MirrorState>> state() const;
  Status save(const MirrorState& state) const;
  // Replaces whatever is there with an empty mirror.
  Status create(const Origin& origin) const;
  Status remove() const;

  // Commits a small pass, and applies it. Pre: recover() has succeeded, and nothing has failed since.
  // Errors: also those of checkpoint().
  Status log(LoggedPass pass) const;
  // Applies the log again, syncs the files, and removes the log. Errors: as for recover().
  Status checkpoint() const;
  // Makes the journal in pending_path() valid. Pre: its files are synced, and there is no log.
  Status commit(const MirrorState& state) const;
  // The two phases of a commit together with other mirrors. The second one is called for the
  // coordinator first, and from then on, recover() completes all of them.
  Status prepare(const MirrorState& state) const;
  Status commit_prepared(const MirrorState& state) const;
  void drop_unprepared() const;
  // Applies a committed journal, and deletes any other. Call it before using the files. Errors:
  // also kPrecondition if cancelled; kInvalid if the journal does not fit the files, which makes the
  // mirror incomplete; kUnsupported if it is applied, except for an extended attribute.
  Status recover(const os::Cancellation& cancellation) const;

 private:
  std::string journal_path() const { return path_ + "/journal"; }
  std::string decision_path(VolumeMirrorId coordinator) const {
    return path_.substr(0, path_.rfind('/') + 1) + coordinator.to_string() + ".commit";
  }
  std::string log_path() const { return path_ + "/log"; }
  Status replay(const os::Cancellation& cancellation) const;

  std::string path_;
};

}  // namespace es::mirrors
