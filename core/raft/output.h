#pragma once
// Output: the actions that Raft requests. The owner carries them out. Raft waits for the result of
// Persist only.

#include <cstdint>
#include <optional>
#include <vector>

#include "core/raft/log.h"
#include "core/raft/message.h"

namespace es::raft {

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

// One atomic write, in the order of the fields; batches become durable in the order of their ids.
// Report the result with Raft::persisted(id) or Raft::persist_failed(id).
struct Persist {
  uint64_t id = 0;  // from 1, without gaps
  std::optional<HardState> hard_state;
  Index truncate_from = 0;     // drop this entry and all after it; 0: drop nothing
  std::vector<Entry> entries;  // append these
  // Then replace the older snapshot with this one, and drop the entries up to its index.
  std::optional<Snapshot> snapshot;
};

// The result of one Raft::read().
struct ReadResult {
  uint64_t context = 0;
  bool confirmed = false;  // false: this node cannot serve the read; ask again
  Index index = 0;         // if confirmed: serve from a state that has applied this entry

  bool operator==(const ReadResult&) const = default;
};

// The volatile state that the owner follows, as in etcd.
struct SoftState {
  Role role = Role::kFollower;
  Term term = 0;
  PeerId leader = kNoPeer;

  bool operator==(const SoftState&) const = default;
};

// A member lost entries that it had acknowledged: its disk is corrupt, reported a sync too early,
// or is an older copy. Until it holds them again, it does not lead, and votes only after a long
// time without a leader.
struct LostEntries {
  PeerId peer = kNoPeer;   // this node, or a peer if this node leads
  Index acknowledged = 0;  // the last entry that it must have had
  Index last = 0;          // where its log ends now

  bool operator==(const LostEntries&) const = default;
};

struct Output {
  std::vector<Message> messages;  // send now; each may be lost, duplicated or late
  std::optional<Persist> persist;
  // Replace the state machine's state with this before you apply `committed`.
  std::optional<Snapshot> restore;
  // Apply each of these exactly once. Only kData concerns the state machine.
  std::vector<Entry> committed;
  std::vector<ReadResult> reads;
  std::optional<SoftState> soft_state;  // set if it changed
  std::vector<LostEntries> lost;        // for the owner to log
  // Peers that sent messages as leader of a term that already had another leader. That term has
  // ended.
  std::vector<PeerId> conflicting_leaders;
  // Index of an entry that is committed here but differs from the leader's entry. The owner drops
  // the log and the state, and starts again as a healing member. 0: none.
  Index diverged = 0;
  bool healed = false;  // this node has regained its lost entries
};

}  // namespace es::raft
