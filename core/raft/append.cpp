// AppendEntries on the follower's side. Raft §5.3, figure 2 "Receiver implementation".

#include <algorithm>

#include "core/raft/raft.h"

namespace es::raft {

void Raft::on(const Message& message, const Append& append) {
  if (!accept_leader(message)) return;
  if (contradicts_committed(append.prev_index, append.prev_term)) return;
  for (const Entry& entry : append.entries) {
    if (contradicts_committed(entry.index, entry.term)) return;
  }
  // A stale message: acknowledge the index up to which the logs are known to agree.
  if (append.prev_index < commit_) {
    return send(message.from, AppendReply{.index = commit_}, After::kLog);
  }
  if (!log_.matches(append.prev_index, append.prev_term)) {
    const Index hint = log_.find_conflict_by_term(append.prev_index, append.prev_term);
    return send(message.from, AppendReply{.reject = true,
                                          .index = append.prev_index,
                                          .hint_index = hint,
                                          .hint_term = log_.term(hint).value_or(0),
                                          .healing = is_healing()});
  }
  const Index matched = append_entries(append);
  commit_to(std::min(append.commit, matched));
  maybe_finish_healing(matched);
  send(message.from, AppendReply{.index = matched}, After::kLog);
}

// The limit is twice the leader's own, which leaves room on a follower that compacts less often.
bool Raft::has_room_for(const Entry& entry) const {
  // Raft §5.4.2: earlier entries commit only together with the first entry of the leader's term. If
  // the follower refused that entry, compaction could never make room. The first entries of earlier
  // terms come before it, so accept them, too.
  if (entry.term > log_.last_term()) return true;
  return log_.count() < 2 * options_.max_log_entries &&
         log_.bytes() + size_bytes(entry) <=
             2 * (options_.max_log_bytes + options_.max_entry_bytes);
}

// Figure 2, steps 3 and 4: only a real conflict truncates the log, not an old message with fewer
// entries. Returns the index up to which the log now agrees with the leader's. A log at its limit
// takes only the first entries. These can then commit, and compaction makes room.
Index Raft::append_entries(const Append& append) {
  for (const Entry& entry : append.entries) {
    if (log_.matches(entry.index, entry.term)) continue;
    if (entry.index <= log_.last_index()) {
      ES_ASSERT(entry.index > commit_);  // on() refused conflicts with committed entries
      log_.truncate(entry.index);
      configs_.truncate(entry.index);
    }
    if (!has_room_for(entry)) return entry.index - 1;
    use_appended_config(entry);
    log_.append(entry);
  }
  return append.prev_index + append.entries.size();
}

void Raft::commit_to(Index index) {
  commit_ = std::max(commit_, index);
  if (incoming_ && incoming_->meta.index <= commit_) incoming_.reset();  // no longer needed
}

// Healing is complete when the log agrees with a leader's log up to the last entry that it ever
// held, or up to an entry of a later term than that one's. All entries that were committed with the
// help of this node's copy were committed in terms up to the lost one. So a leader of a later term
// holds them (Raft §5.4.3), and this node did not help to elect that leader without its entries.
void Raft::maybe_finish_healing(Index matched) {
  if (!is_healing()) return;
  if (matched < hard_.lost_index && *log_.term(matched) <= hard_.lost_term) return;
  hard_.lost_index = 0;
  hard_.lost_term = 0;
  hard_.vote_kept = false;
  healed_ = true;
  hard_state_changed();  // saved together with the entries or after them, never before
}

}  // namespace es::raft
