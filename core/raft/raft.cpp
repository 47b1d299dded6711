// Terms, roles and time: the common rules for all messages and ticks. Raft §5.1.

#include "core/raft/raft.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/raft/validation.h"

namespace es::raft {
namespace {

Status check(const Restored& restored) {
  const SnapshotMeta& base = restored.snapshot.meta;
  if (!is_valid(base.config)) return corrupt("raft: the snapshot's configuration is invalid");
  Index index = base.index;
  Term term = base.term;
  for (const Entry& entry : restored.entries) {
    if (entry.index != ++index) {
      return corrupt("raft: the log has a gap before entry " + std::to_string(index));
    }
    if (entry.term < term) {
      return corrupt("raft: the term decreases at entry " + std::to_string(index));
    }
    term = entry.term;
    if (entry.type == EntryType::kConfig) ES_CHECK(decode_configuration(entry.data));
  }
  const HardState& hard = restored.hard_state;
  if (hard.term < term) return corrupt("raft: the log is ahead of the term");
  if (hard.term > kMaxTerm || std::max(hard.lost_term, restored.lost_term) > kMaxTerm) {
    return corrupt("raft: the stored term is out of range");
  }
  // A new leader's first entry may go slightly above kMaxIndex.
  if (std::max({index, hard.lost_index, restored.lost_index}) > 2 * kMaxIndex) {
    return corrupt("raft: the stored index is out of range");
  }
  return {};
}

bool is_vote_request(const Body& body) {
  const Vote* vote = std::get_if<Vote>(&body);
  return std::holds_alternative<PreVote>(body) || (vote != nullptr && !vote->transfer);
}

}  // namespace

Result<Raft> Raft::start(Options options, Restored restored) {
  ES_CHECK(validate(options));
  ES_CHECK(check(restored));
  return Raft(options, std::move(restored));
}

Raft::Raft(Options options, Restored restored)
    : options_(options),
      prng_(options.seed),
      hard_(restored.hard_state),
      log_(restored.snapshot.meta.index, restored.snapshot.meta.term),
      snapshot_(std::make_shared<const Snapshot>(std::move(restored.snapshot))),
      configs_(snapshot_->meta) {
  for (Entry& entry : restored.entries) {
    use_appended_config(entry);
    log_.append(std::move(entry));
  }
  log_.mark_restored();
  commit_ = snapshot_->meta.index;
  if (log_.matches(restored.commit, restored.commit_term)) {
    commit_ = std::max(commit_, restored.commit);
  }
  applied_ = snapshot_->meta.index;
  if (restored.lost_index > log_.last_index()) {
    // The vote is intact: a node with a damaged vote does not get here.
    if (!is_healing()) hard_.vote_kept = true;
    hard_.lost_index = std::max(hard_.lost_index, restored.lost_index);
    const Term lost_term = restored.lost_term == 0 ? hard_.term : restored.lost_term;
    hard_.lost_term = std::max(hard_.lost_term, lost_term);
    hard_state_changed();
    log_.drop_saved_tail();
  }
  if (is_healing()) lost_.push_back({options_.id, hard_.lost_index, log_.last_index()});
  reset_election_timer();
  reported_.term = hard_.term;
}

Role Raft::role() const {
  if (leading() != nullptr) return Role::kLeader;
  if (const auto* campaign = std::get_if<Campaigning>(&state_)) {
    return campaign->pre ? Role::kPreCandidate : Role::kCandidate;
  }
  return Role::kFollower;
}

PeerId Raft::leader() const {
  if (leading() != nullptr) return options_.id;
  const auto* following = std::get_if<Following>(&state_);
  return following != nullptr ? following->leader : kNoPeer;
}

std::optional<PeerStatus> Raft::progress(PeerId peer) const {
  const Leading* lead = leading();
  if (lead == nullptr) return std::nullopt;
  const auto found = lead->peers.find(peer);
  if (found == lead->peers.end()) return std::nullopt;
  const Progress& known = found->second;
  const bool is_active = known.recent_active && known.has_replied;
  return PeerStatus{known.match, known.state, is_active, known.match >= commit_};
}

void Raft::step(const Message& message) {
  if (failed_) return;
  if (message.to != options_.id || message.from == kNoPeer || message.from == options_.id)
    return ignore();
  const bool is_plausible = is_valid(message) && is_term_plausible(message);
  if (!is_plausible) return ignore();
  if (ends_quiescence(message)) unquiesce();
  if (!handle_term(message)) return;
  std::visit([&](const auto& body) { on(message, body); }, message.body);
}

// Whether the sender can have reached its term without this node noticing. A joining node has no
// term to compare with, so it trusts the leader that sends it the log.
bool Raft::is_term_plausible(const Message& message) const {
  const bool blank = hard_.term == 0 && config().voters.empty();
  const bool joins = blank && is_from_leader(message.body);
  return joins || message.term <= hard_.term || message.term - hard_.term <= kMaxTermJump;
}

// Raft §5.1: rejects a stale term and adopts a higher one. Returns false if `message` needs no
// further handling.
bool Raft::handle_term(const Message& message) {
  if (message.term == hard_.term) return true;
  if (message.term < hard_.term) {
    reject_stale_term(message);
    return false;
  }
  // Thesis §4.2.3, §6.2: a node that heard from a leader within an election timeout ignores
  // candidates, because they may have been removed or cut off without knowing it. It accepts an
  // election that the leader itself asked for.
  const bool has_leader = leader() != kNoPeer && election_elapsed_ < options_.election_ticks;
  if (is_vote_request(message.body) && options_.check_quorum && has_leader) return false;

  // A pre-vote does not start a new term (thesis §9.6).
  if (std::holds_alternative<PreVote>(message.body)) return true;
  const auto* pre_vote = std::get_if<PreVoteReply>(&message.body);
  if (pre_vote != nullptr && !pre_vote->reject) return true;

  become_follower(message.term, is_from_leader(message.body) ? message.from : kNoPeer);
  return true;
}

// Raft §5.1: a node rejects requests with an old term, and its reply contains the new term. Without
// the reply, a node that returns with a higher term would ignore the leader for ever, and voters
// that hear from the leader would ignore that node.
void Raft::reject_stale_term(const Message& message) {
  const Body& body = message.body;
  if (const auto* append = std::get_if<Append>(&body)) {
    send(message.from, AppendReply{.reject = true,
                                   .index = append->prev_index,
                                   .hint_index = log_.last_index(),
                                   .hint_term = log_.last_term()});
  } else if (is_from_leader(body)) {
    send(message.from, AppendReply{.reject = true});
  } else if (std::holds_alternative<Vote>(body)) {
    send(message.from, VoteReply{.reject = true});
  } else if (std::holds_alternative<PreVote>(body)) {
    send(message.from, PreVoteReply{.reject = true});
  }
}

void Raft::enter_term(Term term) {
  ES_ASSERT(term > hard_.term);
  hard_.term = term;
  hard_.vote = kNoPeer;
  term_leader_ = kNoPeer;
  incoming_.reset();
  hard_state_changed();
}

void Raft::set_vote(PeerId peer) {
  if (hard_.vote == peer) return;
  // Raft §5.2: at most one vote per term
  ES_ASSERT(hard_.vote == kNoPeer);
  hard_.vote = peer;
  hard_state_changed();
}

void Raft::become_follower(Term term, PeerId leader) {
  unquiesce();
  if (term > hard_.term) enter_term(term);
  if (leading() != nullptr) abandon_reads();
  abandon_forwarded_reads(now_ticks_ + 1);
  state_ = Following{leader};
  reset_election_timer();
}

// Raft §5.2: a term has one leader, unless a member voted twice because its disk was copied or lost
// the vote.
bool Raft::is_conflicting_leader(const Message& message) const {
  return leading() != nullptr || (term_leader_ != kNoPeer && term_leader_ != message.from);
}

// It is unknown which of the two leaders is right, so this node ends the term. The leaders learn
// this from the replies to their next messages.
void Raft::report_leader_conflict(PeerId peer) {
  conflicting_leaders_.push_back(peer);
  become_follower(std::min(hard_.term + 1, kMaxTerm), kNoPeer);
  ignore();
}

void Raft::campaign_above_term(Term term) {
  if (failed_ || term < hard_.term || term - hard_.term > kMaxTermJump || term >= kMaxTerm) return;
  become_follower(term, kNoPeer);
  campaign();
}

// Records a message that only the leader of this term sends. Returns false if the term already has
// another leader.
bool Raft::accept_leader(const Message& message) {
  if (is_conflicting_leader(message)) {
    report_leader_conflict(message.from);
    return false;
  }
  term_leader_ = message.from;
  leader_contact_tick_ = now_ticks_;
  auto* following = std::get_if<Following>(&state_);
  if (following == nullptr) {
    become_follower(hard_.term, message.from);  // Raft §5.2: a candidate finds that another one won
    return true;
  }
  *following = {message.from};
  election_elapsed_ = 0;
  return true;
}

// Returns true if the leader's entry at `index` is not the one that was committed here. Committed
// entries never change (Raft §5.4.3), so this happens only after the group was split in two for a
// while.
bool Raft::contradicts_committed(Index index, Term term) {
  if (index > commit_ || log_.term(index).value_or(term) == term) return false;
  diverged_ = index;
  ignore();
  return true;
}

void Raft::reset_election_timer() {
  election_elapsed_ = 0;
  const auto ticks = static_cast<uint64_t>(options_.election_ticks);
  election_timeout_ = fixed_election_timeout_ != 0
                          ? fixed_election_timeout_
                          : options_.election_ticks + static_cast<int>(prng_.below(ticks));
}

void Raft::set_election_timeout(int ticks) {
  ES_ASSERT(ticks > 0);
  fixed_election_timeout_ = ticks;
  election_timeout_ = ticks;
}

void Raft::tick() {
  if (failed_) return;
  if (is_quiescent()) return tick_quiescent();
  ++now_ticks_;
  ++election_elapsed_;
  abandon_forwarded_reads(now_ticks_ - options_.election_ticks);
  if (leading() != nullptr)
    tick_leader();
  else if (election_elapsed_ >= election_timeout_)
    campaign();
}

void Raft::tick_leader() {
  if (election_elapsed_ >= options_.election_ticks) {
    election_elapsed_ = 0;
    // Thesis §6.2: after an election timeout without a quorum, another node may already lead. Step
    // down, so that clients notice.
    if (options_.check_quorum && !quorum_active()) return become_follower(hard_.term, kNoPeer);
    leading()->transferee = kNoPeer;  // thesis §3.10: abort a transfer that timed out
  }
  abort_stalled_transfers();
  if (++heartbeat_elapsed_ >= options_.heartbeat_ticks) {
    heartbeat_elapsed_ = 0;
    maybe_quiesce();
    broadcast_heartbeat();
  }
}

Progress* Raft::progress_of(PeerId peer) {
  Leading* const lead = leading();
  if (lead == nullptr) return nullptr;
  const auto found = lead->peers.find(peer);
  return found == lead->peers.end() ? nullptr : &found->second;
}

Progress* Raft::mark_peer_active(PeerId peer) {
  Progress* const known = progress_of(peer);
  if (known == nullptr) return nullptr;
  known->recent_active = true;
  known->has_replied = true;
  known->last_reply_tick = now_ticks_;
  return known;
}

// Whether a quorum replied since the last call.
bool Raft::quorum_active() {
  std::map<PeerId, bool> active{{options_.id, true}};
  for (auto& [peer, progress] : leading()->peers) {
    active[peer] = progress.recent_active;
    progress.recent_active = false;
  }
  return tally(config().voters, active) == VoteResult::kWon;
}

void Raft::bulk_lost(PeerId peer) {
  if (Progress* const lost = progress_of(peer)) lost->transfer.connection_lost();
}

void Raft::peer_lost(PeerId peer) {
  bulk_lost(peer);
  if (progress_of(peer) != nullptr) unquiesce();
  const auto* following = std::get_if<Following>(&state_);
  if (following == nullptr || following->leader == kNoPeer || following->leader != peer) return;
  abandon_forwarded_reads(now_ticks_ + 1);
  state_ = Following{};  // without a leader, votes may be granted
  const auto soon = 1 + static_cast<int64_t>(prng_.below(2));
  election_elapsed_ = std::max(election_elapsed_, election_timeout_ - soon);
}

Status Raft::check_leading() const {
  if (failed_) return Error{Errc::kIo, "raft: this node's disk failed"};
  if (leading() == nullptr) return unavailable("raft: this node is not the leader");
  if (leading()->transferee != kNoPeer) return unavailable("raft: leadership transfer in progress");
  return {};
}

}  // namespace es::raft
