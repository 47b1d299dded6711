#pragma once
// Messages between peers: an envelope with one of these bodies. The rules for each body are in the
// file with the same name.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/raft/types.h"

namespace es::raft {

// AppendEntries (Raft §5.3).
struct Append {
  Index prev_index = 0;
  Term prev_term = 0;
  Index commit = 0;  // the leader's commit index
  std::vector<Entry> entries;

  static constexpr auto kFields = field_list(
      field(1, "PrevIndex", &Append::prev_index), field(2, "PrevTerm", &Append::prev_term),
      field(3, "Commit", &Append::commit), field(4, "Entries", &Append::entries));
  bool operator==(const Append&) const = default;
};

// The reply to an Append, and to the last SnapshotChunk.
struct AppendReply {
  bool reject = false;
  // Accepted: the log is durable and equal to the leader's up to here. Rejected: the prev_index
  // that did not match.
  Index index = 0;
  // In a rejection: where the logs may agree. It lets the leader skip a whole term in one round
  // trip (Raft §5.3, last paragraphs).
  Index hint_index = 0;
  Term hint_term = 0;
  bool healing = false;  // the follower lost entries: earlier acknowledgements no longer count

  static constexpr auto kFields = field_list(
      field(1, "Reject", &AppendReply::reject), field(2, "Index", &AppendReply::index),
      field(3, "HintIndex", &AppendReply::hint_index),
      field(4, "HintTerm", &AppendReply::hint_term), field(5, "Healing", &AppendReply::healing));
  bool operator==(const AppendReply&) const = default;
};

// RequestVote (Raft §5.2).
struct Vote {
  Index last_index = 0;
  Term last_term = 0;
  bool transfer = false;  // the leader asked for this election (thesis §4.2.3)

  static constexpr auto kFields =
      field_list(field(1, "LastIndex", &Vote::last_index), field(2, "LastTerm", &Vote::last_term),
                 field(3, "Transfer", &Vote::transfer));
  bool operator==(const Vote&) const = default;
};

struct VoteReply {
  bool reject = false;

  static constexpr auto kFields = field_list(field(1, "Reject", &VoteReply::reject));
  bool operator==(const VoteReply&) const = default;
};

// Asks whether the receiver would grant a Vote (thesis §9.6). The envelope's term is the one that
// the sender would campaign in. No node changes its term.
struct PreVote {
  Index last_index = 0;
  Term last_term = 0;

  static constexpr auto kFields = field_list(field(1, "LastIndex", &PreVote::last_index),
                                             field(2, "LastTerm", &PreVote::last_term));
  bool operator==(const PreVote&) const = default;
};

// The envelope's term is the PreVote's term if granted, and the voter's own term if rejected.
struct PreVoteReply {
  bool reject = false;

  static constexpr auto kFields = field_list(field(1, "Reject", &PreVoteReply::reject));
  bool operator==(const PreVoteReply&) const = default;
};

// AppendEntries without entries (Raft §5.2). It also checks that acknowledged entries still exist
// (docs/internals/design/consensus.md#lost-acknowledgements).
struct Heartbeat {
  Index commit = 0;      // at most the last entry that the receiver is known to hold
  uint64_t context = 0;  // the newest round of reads that waits for a quorum (thesis §6.4)
  // The last entry that the receiver acknowledged to this leader. If the receiver does not have it,
  // its disk reported a sync too early or is an older copy. Index 0: there is none, or the leader
  // no longer knows its term.
  Index acknowledged_index = 0;
  Term acknowledged_term = 0;
  bool quiesce = false;  // the leader quiesces; a follower that agrees does not reply

  static constexpr auto kFields =
      field_list(field(1, "Commit", &Heartbeat::commit), field(2, "Context", &Heartbeat::context),
                 field(3, "AcknowledgedIndex", &Heartbeat::acknowledged_index),
                 field(4, "AcknowledgedTerm", &Heartbeat::acknowledged_term),
                 field(5, "Rest", &Heartbeat::quiesce));
  bool operator==(const Heartbeat&) const = default;
};

struct HeartbeatReply {
  uint64_t context = 0;
  Index last_index = 0;                // of the follower's log
  Index snapshot_index = 0;            // of the snapshot in transfer; 0: none
  uint64_t snapshot_offset_bytes = 0;  // received part of that snapshot
  bool healing = false;                // the follower lost acknowledged entries
  Index lost_index = 0;      // the heartbeat's acknowledged_index if this node lost that entry
  bool may_quiesce = false;  // the follower agrees to quiesce

  static constexpr auto kFields =
      field_list(field(1, "Context", &HeartbeatReply::context),
                 field(2, "LastIndex", &HeartbeatReply::last_index),
                 field(3, "SnapshotIndex", &HeartbeatReply::snapshot_index),
                 field(4, "SnapshotOffset", &HeartbeatReply::snapshot_offset_bytes),
                 field(5, "Healing", &HeartbeatReply::healing),
                 field(6, "LostIndex", &HeartbeatReply::lost_index),
                 field(7, "MayRest", &HeartbeatReply::may_quiesce));
  bool operator==(const HeartbeatReply&) const = default;
};

// One chunk of InstallSnapshot (Raft §7, figure 13). The receiver replies to the last chunk with an
// AppendReply once the snapshot is durable.
struct SnapshotChunk {
  SnapshotMeta meta;
  uint64_t offset_bytes = 0;
  std::string data;
  bool done = false;

  static constexpr auto kFields = field_list(
      field(1, "Meta", &SnapshotChunk::meta), field(2, "Offset", &SnapshotChunk::offset_bytes),
      field(3, "Data", &SnapshotChunk::data), field(4, "Done", &SnapshotChunk::done));
  bool operator==(const SnapshotChunk&) const = default;
};

struct SnapshotReply {
  Index index = 0;                 // of the snapshot in transfer
  uint64_t next_offset_bytes = 0;  // the chunk that the receiver wants next

  static constexpr auto kFields =
      field_list(field(1, "Index", &SnapshotReply::index),
                 field(2, "NextOffset", &SnapshotReply::next_offset_bytes));
  bool operator==(const SnapshotReply&) const = default;
};

// Leadership transfer: makes the receiver campaign at once (thesis §3.10).
struct TimeoutNow {
  static constexpr auto kFields = field_list();
  bool operator==(const TimeoutNow&) const = default;
};

// A follower asks for an index that a linearizable read may be served from (thesis §6.4).
struct ReadIndex {
  uint64_t context = 0;  // identifies the read on the follower

  static constexpr auto kFields = field_list(field(1, "Context", &ReadIndex::context));
  bool operator==(const ReadIndex&) const = default;
};

struct ReadIndexReply {
  uint64_t context = 0;
  Index index = 0;
  bool reject = false;  // the leader cannot take more reads

  static constexpr auto kFields = field_list(field(1, "Context", &ReadIndexReply::context),
                                             field(2, "Index", &ReadIndexReply::index),
                                             field(3, "Reject", &ReadIndexReply::reject));
  bool operator==(const ReadIndexReply&) const = default;
};

// The order defines the numbers on the wire. Add new kinds at the end.
using Body = std::variant<Append, AppendReply, Vote, VoteReply, PreVote, PreVoteReply, Heartbeat,
                          HeartbeatReply, SnapshotChunk, SnapshotReply, TimeoutNow, ReadIndex,
                          ReadIndexReply>;

// Whether only the leader of the message's term sends such a body.
inline bool is_from_leader(const Body& body) {
  return std::holds_alternative<Append>(body) || std::holds_alternative<Heartbeat>(body) ||
         std::holds_alternative<SnapshotChunk>(body);
}

struct Message {
  PeerId from = kNoPeer;
  PeerId to = kNoPeer;
  Term term = 0;
  Body body;

  static constexpr auto kFields =
      field_list(field(1, "From", &Message::from), field(2, "To", &Message::to),
                 field(3, "Term", &Message::term), field(4, "Body", &Message::body));
  bool operator==(const Message&) const = default;
};

}  // namespace es::raft
