#pragma once
// Basic types of consensus: log entries, the current configuration, and the state that must survive
// a power cut. All of them have field lists, which define their encoding on the wire and on disk.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"

namespace es::raft {

using PeerId = uint64_t;  // a member of the consensus group; random, never reused
using Index = uint64_t;   // position in the log, from 1; 0: before the first entry
using Term = uint64_t;    // a period with at most one leader, from 1 (Raft §5.1)

constexpr PeerId kNoPeer = 0;

// No log and no term can reach these limits: 2^56 entries take two thousand years at a million per
// second, and 2^48 elections take two million years at four per second. Higher numbers on the wire
// or on disk are corrupt or forged.
constexpr Index kMaxIndex = Index{1} << 56;
constexpr Term kMaxTerm = Term{1} << 48;
// How far a message may raise a node's term. 2^20 elections take three days at four per second,
// which is more than any node misses. If a node accepted an impossibly high term, elections would
// end, because no candidate could ask for votes in a higher one. Agents accept larger jumps
// (core/node/session/leader_link.h). Otherwise they would refuse a leader after a jump that raft
// accepts.
constexpr Term kMaxTermJump = Term{1} << 20;

enum class EntryType : uint8_t {
  kData,    // a client's write
  kNoop,    // the first entry of a new leader (Raft §5.4.2, §8)
  kConfig,  // a complete encoded Configuration, so a joining member needs no history
};

struct Entry {
  Index index = 0;
  Term term = 0;
  EntryType type = EntryType::kData;
  std::string data;

  static constexpr auto kFields =
      field_list(field(1, "Index", &Entry::index), field(2, "Term", &Entry::term),
                 field(3, "Type", &Entry::type), field(4, "Data", &Entry::data));
  bool operator==(const Entry&) const = default;
};

// Approximate cost of an entry in memory and on the wire, besides its data. Counts towards the
// limits in Options.
constexpr size_t kEntryOverheadBytes = 32;
inline size_t size_bytes(const Entry& entry) { return entry.data.size() + kEntryOverheadBytes; }

// The members of the group. Both lists are sorted, and no member is in both.
struct Configuration {
  std::vector<PeerId> voters;
  std::vector<PeerId> learners;  // receive the log, never vote (thesis §4.2.1)

  static constexpr auto kFields = field_list(field(1, "Voters", &Configuration::voters),
                                             field(2, "Learners", &Configuration::learners));
  bool operator==(const Configuration&) const = default;
};

// State that must survive a restart (Raft figure 2, "persistent state"). The commit index is not
// included: the node learns it again from the leader, and saving it would cost an extra write to
// the SD card for each write.
struct HardState {
  Term term = 0;
  PeerId vote = kNoPeer;  // the peer that this node voted for in `term`
  // Set if this node lost entries that it may have acknowledged. Until it has healed (see
  // Raft::maybe_finish_healing), it must not lead, or vote by its remaining entries
  // (Raft::may_vote_for): a quorum that counted its acknowledgement may have no other copy.
  Index lost_index = 0;  // of the last entry that the log once held; 0: nothing is lost
  Term lost_term = 0;    // of that entry, or later
  // The vote is intact, and no log of this node ever went beyond the lost entry above. True if the
  // node found the corruption itself, or if the owner dropped the log.
  bool vote_kept = false;

  static constexpr auto kFields = field_list(
      field(1, "Term", &HardState::term), field(2, "Vote", &HardState::vote),
      field(3, "LostIndex", &HardState::lost_index), field(4, "LostTerm", &HardState::lost_term),
      field(5, "VoteKept", &HardState::vote_kept));
  bool operator==(const HardState&) const = default;
};

// The last entry that a snapshot covers, and the configuration as of that entry (Raft §7).
struct SnapshotMeta {
  Index index = 0;
  Term term = 0;
  Configuration config;

  static constexpr auto kFields =
      field_list(field(1, "Index", &SnapshotMeta::index), field(2, "Term", &SnapshotMeta::term),
                 field(3, "Config", &SnapshotMeta::config));
  bool operator==(const SnapshotMeta&) const = default;
};

struct Snapshot {
  SnapshotMeta meta;
  std::string data;  // the state machine's encoded state

  static constexpr auto kFields =
      field_list(field(1, "Meta", &Snapshot::meta), field(2, "Data", &Snapshot::data));
  bool operator==(const Snapshot&) const = default;
};

}  // namespace es::raft
