// Campaigns, from the election timeout to leadership. Raft §5.2; thesis §9.6 for the pre-vote.

#include <utility>

#include "core/raft/raft.h"

namespace es::raft {

namespace {

// A healing member votes only after this many election timeouts without a leader. Must be far above
// the time that intact members need for an election, including split votes, because a corrupt disk
// is trusted last (docs/internals/design/consensus.md#lost-acknowledgements).
constexpr int64_t kHealingVoteDelayElections = 30;

}  // namespace

// Thesis §4.2.2: a node still campaigns while its own removal is in its log and not known to be
// committed. It may hold the only copy of that entry, and voters of the old configuration that lack
// the entry cannot win against its log. It does not count its own vote then.
bool Raft::may_campaign() const {
  if (failed_ || is_healing() || hard_.term >= kMaxTerm) return false;
  const Configuration* previous = configs_.previous();
  const bool leaving = change_pending() && previous != nullptr && is_voter(*previous, options_.id);
  return leaving || is_voter(config(), options_.id);
}

void Raft::campaign() {
  if (leading() != nullptr || !may_campaign()) return;
  if (options_.pre_vote)
    start_pre_campaign();
  else
    start_campaign(false);
}

void Raft::start_pre_campaign() {
  become_follower(hard_.term, kNoPeer);
  state_ = Campaigning{.pre = true, .votes = {}};
  request_votes(true, false);
  count_vote(options_.id, true);
}

void Raft::start_campaign(bool transfer) {
  become_follower(hard_.term + 1, kNoPeer);
  // persisted() counts this vote, because it must survive a power cut like any other.
  set_vote(options_.id);
  state_ = Campaigning{.pre = false, .votes = {}};
  request_votes(false, transfer);
}

void Raft::request_votes(bool pre, bool transfer) {
  const Index index = log_.last_index();
  const Term term = log_.last_term();
  for (const PeerId voter : config().voters) {
    if (voter == options_.id) continue;
    if (pre)
      send_in_term(hard_.term + 1, voter, PreVote{index, term}, After::kTerm);
    else
      send(voter, Vote{index, term, transfer});
  }
}

void Raft::count_vote(PeerId from, bool granted) {
  Campaigning* campaign = campaigning();
  campaign->votes.emplace(from, granted);
  switch (tally(config().voters, campaign->votes)) {
    case VoteResult::kPending:
      return;
    case VoteResult::kLost:
      return become_follower(hard_.term, kNoPeer);
    case VoteResult::kWon:
      return campaign->pre ? start_campaign(false) : become_leader();
  }
}

// Raft §5.4.1: a voter denies its vote if its own log is more up to date, so a leader holds all
// committed entries. A log that lost entries to corruption does not show what this node
// acknowledged. Compare with the last entry that it once held instead, if that is known.
bool Raft::may_vote_for(Index last_index, Term last_term) const {
  if (is_healing()) {
    if (!may_vote_while_healing()) return false;
    if (std::pair{last_term, last_index} < std::pair{hard_.lost_term, hard_.lost_index})
      return false;
  }
  return log_.up_to_date(last_index, last_term);
}

// A member with a corrupt disk votes only as a last resort. If the others can elect a leader, that
// leader heals this node. If they cannot (one of two managers, or one of three with another one
// down), the group would never have a leader without this vote.
bool Raft::may_vote_while_healing() const {
  return hard_.vote_kept &&
         now_ticks_ - leader_contact_tick_ >= kHealingVoteDelayElections * options_.election_ticks;
}

void Raft::become_leader() {
  state_ = Leading{};
  term_leader_ = options_.id;
  election_elapsed_ = 0;
  heartbeat_elapsed_ = 0;
  track_members();
  for (auto& [peer, progress] : leading()->peers) progress.next = log_.last_index() + 1;
  // Raft §5.4.2: entries of earlier terms commit only together with an entry of this term, so
  // append one at once.
  append_own(EntryType::kNoop, "");
  broadcast_append();
}

}  // namespace es::raft
