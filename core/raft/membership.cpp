// Membership changes, one server at a time. Thesis §4.

#include "core/raft/raft.h"
#include "core/wire/codec.h"

namespace es::raft {

Result<Index> Raft::propose_change(const MemberChange& change) {
  ES_CHECK(check_leading());
  // Thesis §4.1: majorities of successive configurations overlap only if the older one is
  // committed.
  if (change_pending()) return precondition("raft: another membership change is in progress");
  // Without this check, a change that an old leader left behind could conflict with a new one
  // (Ongaro, "bug in single-server membership changes", raft-dev 2015).
  if (log_.term(commit_) != hard_.term)
    return precondition("raft: the leader has not committed an entry of its term yet");
  ES_TRY(const Configuration next, apply_change(config(), change));
  append_own(EntryType::kConfig, wire::encode(next));
  broadcast_append();
  return log_.last_index();
}

// Thesis §4.1: a server uses the newest configuration in its log, committed or not.
void Raft::use_appended_config(const Entry& entry) {
  if (entry.type != EntryType::kConfig) return;
  configs_.append(entry.index, decode_configuration(entry.data).value());
  if (leading() != nullptr) track_members();
}

void Raft::track_members() {
  const auto track = [&](PeerId peer) {
    if (peer == options_.id) return;
    const Index next = log_.last_index() + 1;
    const auto [known, is_new] = leading()->peers.try_emplace(
        peer, Progress(next, options_.max_inflight, options_.max_inflight_bytes));
    if (!is_new) return;
    // The peer has until the next quorum check to reply.
    known->second.recent_active = true;
    known->second.last_reply_tick = now_ticks_;
  };
  for (const PeerId voter : config().voters) track(voter);
  for (const PeerId learner : config().learners) track(learner);
}

// Finishes a change once it is committed. Until then, removed members still receive the log, so
// that they learn about their removal. A leader that is no longer a voter steps down only here,
// because no other node could commit its removal (thesis §4.2.2).
void Raft::finish_change() {
  if (change_pending()) return;
  Leading* lead = leading();
  std::erase_if(lead->peers, [&](const auto& peer) { return !is_member(config(), peer.first); });
  if (!is_voter(config(), lead->transferee)) lead->transferee = kNoPeer;
  if (!is_voter(config(), options_.id)) return become_follower(hard_.term, kNoPeer);
  // A read may have waited for removed members. A single voter gets no heartbeat reply that would
  // release it.
  confirm_reads();
}

}  // namespace es::raft
