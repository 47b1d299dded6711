#pragma once
// MirrorGroup: the mirrors that one pass changes, and their one log
// (docs/internals/design/volumes.md#mirrors). Its functions block, and only one thread may use
// these mirrors at a time. The first one's directory has:
//
//   log              the last passes, which may not have reached the files (change_log.h)
//   pending/         the journal that a pass is writing
//   journal/1, 2...  a committed journal, as far as it has not been applied: one file per barrier
//   journal/log      the log after it, whose only entry has the new states
//
// recover() removes all of these, so each mirror stands alone afterwards. It must come before a
// mirror joins or leaves the group, or becomes a volume.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "platform/linux/mirrors/change_log.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

// In each round, one for each volume with renames, and one more.
constexpr size_t kMaxJournalFiles = 512 * (kMaxVolumesPerMove + 1);

using MirrorIds = std::vector<VolumeMirrorId>;
using MirrorStates = std::map<VolumeMirrorId, MirrorState>;

// Errors of all functions: kIo.
class MirrorGroup {
 public:
  // `parent` is the directory of all mirrors. Pre: there is at least one ID.
  MirrorGroup(std::string parent, MirrorIds ids)
      : parent_(std::move(parent)), ids_(std::move(ids)) {}

  MirrorDirectory directory_of(VolumeMirrorId mirror) const {
    return MirrorDirectory(parent_ + "/" + mirror.to_string());
  }
  std::string pending_path() const { return path_of("/pending"); }

  // Returns the last pass in the log or the journal of the first mirror; an empty one if there is none.
  Result<LoggedPass> last_pass() const;
  // Returns the committed states of those mirrors that exist.
  Result<MirrorStates> states() const;

  // The next two commit a pass, with a state for each mirror. Pre: since recover(), only passes to
  // this group have used the mirrors, and none has failed.

  // Commits a small pass, and applies it. Errors: also those of recover().
  Status log(std::vector<Record> changes, std::vector<MirrorState> states) const;
  // Commits the journal in pending_path(), whose files are synced.
  Status commit(std::vector<MirrorState> states) const;
  // Applies the committed journal, if there is one. Errors: also those of recover().
  Status apply_journal(const os::Cancellation& cancellation) const;

  // Applies what is committed in the directory of any of the mirrors, and deletes what is not. Errors:
  // also kPrecondition if cancelled; kInvalid if a change does not fit the files, which makes the
  // mirrors incomplete; kUnsupported if all is applied, except for an extended attribute.
  Status recover(const os::Cancellation& cancellation) const;

 private:
  std::string path_of(const char* name) const { return directory_of(ids_.front()).path() + name; }
  // Applies the log again, syncs the files, saves the states, and removes the log.
  Status checkpoint() const;

  std::string parent_;
  MirrorIds ids_;
};

}  // namespace es::mirrors
