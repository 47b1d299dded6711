#pragma once
// StateJournal: a copy of the network state in the run directory, for a next daemon that is locked
// and cannot read the store. The file has a snapshot, and then one record for each change.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/wire/network.h"

namespace es::dataplane {

struct JournalRecord {
  std::vector<wire::NetworkState> put = {};
  std::vector<wire::NetworkStateId> removed = {};
  std::vector<NodeId> lost_nodes = {};  // all of them

  static constexpr auto kFields =
      field_list(field(1, "Put", &JournalRecord::put), field(2, "Removed", &JournalRecord::removed),
                 field(3, "LostNodes", &JournalRecord::lost_nodes));
  bool operator==(const JournalRecord&) const = default;
};

class StateJournal {
 public:
  // `path`: absolute, best on a tmpfs. `snapshot` returns the whole current state.
  StateJournal(std::string path, std::function<JournalRecord()> snapshot)
      : path_(std::move(path)), snapshot_(std::move(snapshot)) {}

  // With false, removes the file. With true, keeps it until the next write(). Returns true if this
  // is a change. Before the first call, the file of an earlier daemon stays as it is.
  bool set_enabled(bool is_enabled);
  bool is_enabled() const { return is_enabled_ == true; }

  // Records a change that the snapshot already contains. Pre: is_enabled(). Errors: kIo; the file
  // is then removed, and the next call writes it again.
  Status write(const JournalRecord& change);
  // Returns the records in their order, up to the first one that is incomplete or malformed; none
  // without a file.
  std::vector<JournalRecord> read() const;

 private:
  Status append(const std::string& bytes);
  void remove();

  const std::string path_;
  const std::function<JournalRecord()> snapshot_;
  std::optional<bool> is_enabled_;
  size_t room_bytes_ = 0;  // for changes, until the next snapshot
};

}  // namespace es::dataplane
