#pragma once
// Settings of a Raft member. Time is measured in ticks; the owner decides how long a tick is. No
// limit may be 0, except max_trailing_*.

#include <cstddef>
#include <cstdint>

#include "core/base/result.h"
#include "core/raft/types.h"

namespace es::raft {

struct Options {
  PeerId id = kNoPeer;  // never 0
  uint64_t seed = 0;    // of the randomised timeouts; different on every node

  // A follower campaigns after election_ticks..2*election_ticks-1 silent ticks, a new random number
  // each time (Raft §5.2). The default is ten heartbeat intervals, as in etcd, so that a few lost
  // heartbeats cause no election.
  int election_ticks = 10;
  int heartbeat_ticks = 1;   // below election_ticks
  bool pre_vote = true;      // thesis §9.6
  bool check_quorum = true;  // CheckQuorum (thesis §6.2): a leader without one steps down, and a
                             // voter with a leader ignores candidates
  // With Raft::allow_quiescence(), a group quiesces after this many idle heartbeats, so that it
  // does not quiesce in each short gap between requests.
  int heartbeats_before_quiescence = 10;

  // Limits for the appends that one peer has not acknowledged yet (flow control, thesis §10.2.2).
  // max_inflight_bytes must be above max_append_bytes for appends to be pipelined.
  size_t max_inflight = 256;
  size_t max_inflight_bytes = 4u << 20;
  size_t max_append_bytes = 256u << 10;  // entries in one message; a larger entry is sent alone

  // The largest chunk of a snapshot: large enough to use the link well with one chunk in flight,
  // small enough that a lost chunk costs little.
  size_t snapshot_chunk_bytes = 256u << 10;
  size_t max_snapshot_bytes = 64u << 20;  // a larger one is neither sent nor accepted

  // The log since the last compaction stays in memory. At either limit, proposals fail with kLimit,
  // so the owner must compact well before. max_entry_bytes must be below max_log_bytes.
  size_t max_log_bytes = 32u << 20;
  size_t max_log_entries = 65'536;
  size_t max_entry_bytes = 1u << 20;
  size_t max_apply_bytes = 1u << 20;  // committed entries in one Output; a larger entry comes alone

  // Limits for the entries that stay in memory after a snapshot for peers that are behind (see
  // Raft::compact()). Half of the log's own limits applies if it is lower.
  size_t max_trailing_entries = 16'384;
  size_t max_trailing_bytes = 4u << 20;
  // Different snapshots in transfer at the same time; each stays in memory. At this limit, a peer
  // gets a snapshot that another peer is already receiving.
  size_t max_snapshots_in_transfer = 2;

  // Reads that wait for a quorum or for the leader's reply. Bounds memory while there is neither;
  // more reads fail with kLimit.
  size_t max_pending_reads = 1024;
};

// Errors: kInvalid if an option is out of range.
Status validate(const Options& options);

}  // namespace es::raft
