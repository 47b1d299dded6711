// Appends a client's write to the log. Raft §5.3.

#include "core/raft/raft.h"

namespace es::raft {

Result<Index> Raft::propose(std::string data) {
  ES_CHECK(check_leading());
  if (data.size() > options_.max_entry_bytes)
    return over_limit("raft: an entry of " + std::to_string(data.size()) + " bytes is above " +
                      std::to_string(options_.max_entry_bytes));
  if (log_.last_index() >= kMaxIndex) return over_limit("raft: the log has no more indexes");
  // Compaction makes room, but only for committed entries, so this also limits uncommitted ones.
  if (log_.count() >= options_.max_log_entries ||
      log_.bytes() + data.size() > options_.max_log_bytes) {
    return over_limit("raft: the log is full until it is compacted");
  }
  append_own(EntryType::kData, std::move(data));
  broadcast_append();
  return log_.last_index();
}

}  // namespace es::raft
