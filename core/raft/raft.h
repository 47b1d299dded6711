#pragma once
// Raft: a member of a consensus group, as a state machine without a clock, threads, disk or
// network. References are to Ongaro and Ousterhout, "In Search of an Understandable Consensus
// Algorithm" (Raft §…), and Ongaro's dissertation "Consensus: Bridging Theory and Practice" (thesis
// §…).
//
// Inputs are tick(), step(message), the requests below, and persisted(). After each of them, the
// owner calls take_output() until has_output() returns false, and carries out the output. Calls are
// never nested. Two rules make a slow disk harmless:
//  - A message that promises that data is stored (a vote or an acknowledgement) is returned by
//    take_output() only after persisted() has confirmed the write.
//  - All other messages are sent at once. A leader sends entries to its peers while its own disk is
//    still writing them (thesis §10.2.1), and counts itself when persisted() confirms the write.
//
// A configuration takes effect on a node as soon as its entry is appended to the node's log (thesis
// §4.1), not when it is committed. The new majority already decides about the change itself. Only
// one change can be in progress at a time.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/prng.h"
#include "core/base/result.h"
#include "core/raft/config.h"
#include "core/raft/log.h"
#include "core/raft/message.h"
#include "core/raft/options.h"
#include "core/raft/output.h"
#include "core/raft/quorum.h"
#include "core/raft/roles.h"

namespace es::raft {

// The state that was read from disk. The first member of a group starts with snapshot.meta.config =
// {voters: {itself}}. A joining member starts empty and learns the configuration from the leader.
struct Restored {
  HardState hard_state;
  Snapshot snapshot;  // index 0: none yet; holds the group's first configuration
  // The entries after the snapshot, without a gap, up to the first corrupt one.
  std::vector<Entry> entries;
  // An entry that is known to be committed. Raft uses it only if the log holds it; 0 is always
  // safe. The term is necessary because a node may learn of a commit before the entry is on its
  // disk. After a crash, another entry that was never committed may have this index.
  Index commit = 0;
  Term commit_term = 0;
  // If corruption was found: index and term of the last entry that the log once held. Index 0:
  // nothing is lost. Term 0: unknown; healing then waits for a term above hard_state.term.
  Index lost_index = 0;
  Term lost_term = 0;
};

// What a leader knows about a peer.
struct PeerStatus {
  Index match = 0;
  ProgressState state = ProgressState::kProbe;
  bool recent_active = false;  // it replied in this term, and recently
  bool caught_up = false;      // it holds all committed entries: a learner may be promoted
};

class Raft {
 public:
  // Errors: kInvalid for options out of range, kCorrupt for an inconsistent state.
  static Result<Raft> start(Options options, Restored restored);

  // --- inputs ---

  void tick();
  // Ignores invalid messages (for another node, with a gap, with an unknown kind of entry) and
  // counts them in ignored_messages().
  void step(const Message& message);
  // The write `id` is durable. Pre: it is the oldest write without a result.
  void persisted(uint64_t id);
  // The write `id` failed. This is final: the node sends nothing more, because it no longer knows
  // what its disk holds.
  void persist_failed(uint64_t id);

  // --- requests ---

  // Appends an entry. Returns the index that it will have if it is committed. Errors: kUnavailable
  // if this node is not the leader (see leader()) or is transferring leadership, kLimit if the
  // entry is too large or the log is full, kIo after persist_failed().
  Result<Index> propose(std::string data);
  // Appends a membership change (thesis §4.1) and returns its index. Errors: kUnavailable and kIo
  // as for propose(); kPrecondition while another change is in progress, or before the first commit
  // of this term; those of apply_change().
  Result<Index> propose_change(const MemberChange& change);
  // Starts a leadership transfer to `to` (thesis §3.10), which is aborted after an election
  // timeout. Errors: kUnavailable if this node is not the leader, kPrecondition if `to` is not
  // another voter, kIo after persist_failed().
  Status transfer(PeerId to);
  // Starts a linearizable read, on any member. The result is a ReadResult with this context. Never
  // use a context twice, not even after a restart: a late reply would count for the new read.
  // Errors: kUnavailable without a leader, kLimit at Options::max_pending_reads, kIo after
  // persist_failed().
  Status read(uint64_t context);
  // Campaigns now, as if the election timer had fired.
  void campaign();
  // Replaces the entries up to `index` with a snapshot. `data` is the state after applying `index`.
  // The last `trailing_entries`, and the entries that a peer needs after a snapshot in transfer,
  // stay in memory within Options::max_trailing_*, so that a peer that is a little behind needs no
  // snapshot. No effect if a snapshot already covers `index`. Errors: kInvalid if `index` is not
  // applied yet or already dropped, kPrecondition on a joining node that has not reached the entry
  // of its own addition: try again when more is applied. kIo after persist_failed().
  Status compact(Index index, std::string data, size_t trailing_entries = 0);
  // The transport lost its connection to `peer`. If it is the leader, this node campaigns soon
  // instead of waiting for the timeout; pre-vote makes a false alarm harmless.
  void peer_lost(PeerId peer);
  // The connection for appends and snapshots was lost. The leader sends the current chunk again.
  // The next heartbeat reply shows whether appends were lost.
  void bulk_lost(PeerId peer);
  // Reports a second leader of this term: `peer` or a clone of it. Ends the term.
  void report_leader_conflict(PeerId peer);
  // A clone of this member led in `term`. Campaigns for a higher term. No effect if this node's
  // term is already higher, or if `term` is more than kMaxTermJump ahead. If there are other
  // voters, the pre-vote may fail and leave the term as it is.
  void campaign_above_term(Term term);
  // Allow quiescence only while the owner has its own failure detector for the leader, or on a
  // leader, for all peers. An idle group quiesces while all members allow it. The default is false.
  void allow_quiescence(bool allowed);
  // The owner's failure detector has missed a reply from the leader. Implies
  // allow_quiescence(false). A follower that was quiescent may campaign after two more ticks.
  void report_leader_unreachable();
  // Sets this node's election timeout to exactly `ticks`; for tests.
  void set_election_timeout(int ticks);

  // --- output ---

  bool has_output() const;
  Output take_output();

  // --- state ---

  PeerId id() const { return options_.id; }
  Role role() const;
  PeerId leader() const;
  const HardState& hard_state() const { return hard_; }
  Term term() const { return hard_.term; }
  Index commit_index() const { return commit_; }
  Index applied_index() const { return applied_; }  // returned by take_output()
  const Log& log() const { return log_; }
  const Configuration& config() const { return configs_.active(); }
  const SnapshotMeta& snapshot() const { return snapshot_->meta; }
  bool is_healing() const { return hard_.lost_index != 0; }
  // While quiescent, ticks may be many seconds apart, equally on all members. Any input may end the
  // quiescence.
  bool is_quiescent() const;
  bool has_failed() const { return failed_; }
  bool may_campaign() const;  // whether this node may ask for votes
  // True while a membership change is not committed.
  bool change_pending() const { return configs_.active_since() > commit_; }
  // Returns nothing unless this node leads and `peer` is another member.
  std::optional<PeerStatus> progress(PeerId peer) const;
  uint64_t ignored_messages() const { return ignored_; }

 private:
  // A write that has not completed yet.
  struct Batch {
    uint64_t id;
    Index last_index;
    Term last_term;
  };
  struct HeldMessage {
    uint64_t after_batch;
    Message message;
  };
  struct ForwardedRead {
    uint64_t context;
    int64_t asked_tick;
  };
  // What must be durable before a message is sent.
  enum class After { kTerm, kLog };

  Raft(Options options, Restored restored);

  // raft.cpp: terms, roles, time
  Leading* leading() { return std::get_if<Leading>(&state_); }
  const Leading* leading() const { return std::get_if<Leading>(&state_); }
  Campaigning* campaigning() { return std::get_if<Campaigning>(&state_); }
  bool is_term_plausible(const Message& message) const;
  bool handle_term(const Message& message);
  void reject_stale_term(const Message& message);
  void enter_term(Term term);
  void set_vote(PeerId peer);
  void become_follower(Term term, PeerId leader);
  bool accept_leader(const Message& message);
  bool is_conflicting_leader(const Message& message) const;
  bool contradicts_committed(Index index, Term term);
  void reset_election_timer();
  void tick_leader();
  // Null unless this node leads and the peer is in its configuration. mark_peer_active() also
  // records that the peer replied.
  Progress* progress_of(PeerId peer);
  Progress* mark_peer_active(PeerId peer);
  bool quorum_active();
  Status check_leading() const;
  void ignore() { ++ignored_; }

  // output.cpp
  bool has_unsaved() const;
  Persist take_batch();
  void hard_state_changed();
  void send(PeerId to, Body body, After after = After::kTerm);
  void send_in_term(Term term, PeerId to, Body body, After after);

  // election.cpp
  void start_pre_campaign();
  void start_campaign(bool transfer);
  void request_votes(bool pre, bool transfer);
  void count_vote(PeerId from, bool granted);
  bool may_vote_for(Index last_index, Term last_term) const;
  bool may_vote_while_healing() const;
  void become_leader();

  // replication.cpp: the leader's side
  bool send_append(PeerId to, Progress& peer, bool even_if_empty);
  void send_empty_append(PeerId to, Progress& peer);
  void send_all(PeerId to);
  void broadcast_append();
  void append_own(EntryType type, std::string data);
  void advance_commit();
  void append_rejected(PeerId from, Progress& peer, const AppendReply& reply);
  void forget_acknowledged(PeerId from, Progress& peer, Index last);
  void broadcast_heartbeat();
  void send_heartbeat(PeerId to, Progress& peer);

  // append.cpp: the follower's side
  bool has_room_for(const Entry& entry) const;
  Index append_entries(const Append& append);
  void commit_to(Index index);
  void maybe_finish_healing(Index matched);

  // heartbeat.cpp
  bool lacks_acknowledged(const Heartbeat& heartbeat) const;
  void start_healing(PeerId leader, Index acknowledged);

  // quiescence.cpp
  bool may_quiesce() const;
  void maybe_quiesce();
  bool accept_quiescence(const Heartbeat& heartbeat);
  void tick_quiescent();
  bool ends_quiescence(const Message& message) const;
  void unquiesce();

  // snapshot.cpp
  Index first_to_keep(Index index, size_t trailing_entries) const;
  std::shared_ptr<const Snapshot> snapshot_for(const Progress& peer) const;
  void abort_stalled_transfers();
  bool start_snapshot(PeerId to, Progress& peer);
  void send_chunk(PeerId to, Progress& peer);
  void resume_snapshot(PeerId to, Progress& peer, const HeartbeatReply& reply);
  void receive_chunk(const Message& message, const SnapshotChunk& chunk);
  void install(PeerId from, Snapshot snapshot);

  // membership.cpp
  void use_appended_config(const Entry& entry);
  void track_members();
  void finish_change();

  // read_index.cpp
  Status start_leader_read(PeerId from, uint64_t context);
  Error too_many_reads() const;
  void complete_read(PeerId from, uint64_t context, Index index);
  void release_early_reads();
  void confirm_reads();
  void abandon_reads();
  void abandon_forwarded_reads(int64_t asked_before);

  // leadership_transfer.cpp
  void maybe_send_timeout_now(PeerId from);

  // one per message kind, in the file with its name
  void on(const Message& message, const Append& append);
  void on(const Message& message, const AppendReply& reply);
  void on(const Message& message, const Vote& vote);
  void on(const Message& message, const VoteReply& reply);
  void on(const Message& message, const PreVote& vote);
  void on(const Message& message, const PreVoteReply& reply);
  void on(const Message& message, const Heartbeat& heartbeat);
  void on(const Message& message, const HeartbeatReply& reply);
  void on(const Message& message, const SnapshotChunk& chunk);
  void on(const Message& message, const SnapshotReply& reply);
  void on(const Message& message, const TimeoutNow& timeout_now);
  void on(const Message& message, const ReadIndex& read_index);
  void on(const Message& message, const ReadIndexReply& reply);

  Options options_;
  Prng prng_;

  HardState hard_;
  // The first leader of hard_.term that this node knew, even if another one claims to lead now.
  PeerId term_leader_ = kNoPeer;
  Log log_;
  std::shared_ptr<const Snapshot> snapshot_;  // the newest; transfers share it
  ConfigHistory configs_;
  Index commit_ = 0;
  Index applied_ = 0;
  std::variant<Following, Campaigning, Leading> state_;
  bool failed_ = false;
  bool quiescence_allowed_ = false;

  int64_t now_ticks_ = 0;
  int64_t leader_contact_tick_ = 0;  // when this node last heard from a leader, or started
  int64_t election_elapsed_ = 0;
  int64_t heartbeat_elapsed_ = 0;
  int election_timeout_ = 0;
  int fixed_election_timeout_ = 0;  // 0: drawn from prng_

  // Batches: 1..last_batch_ were taken, 1..persisted_ are durable, last_batch_ + 1 is being filled.
  uint64_t last_batch_ = 0;
  uint64_t persisted_ = 0;
  uint64_t hard_state_batch_ = 0;  // the batch with the newest hard state
  bool hard_state_unsaved_ = false;
  bool snapshot_unsaved_ = false;
  std::deque<Batch> batches_;

  std::deque<HeldMessage> outbox_;
  std::optional<Snapshot> restore_;
  std::vector<ReadResult> read_results_;
  std::vector<ForwardedRead> forwarded_reads_;
  std::optional<Snapshot> incoming_;  // the snapshot that the leader is sending
  std::vector<LostEntries> lost_;
  std::vector<PeerId> conflicting_leaders_;
  Index diverged_ = 0;
  bool healed_ = false;
  SoftState reported_;
  uint64_t ignored_ = 0;
};

}  // namespace es::raft
