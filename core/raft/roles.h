#pragma once
// The three roles (Raft figure 4) and the data of each role, which is discarded when the role ends.

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "core/raft/progress.h"

namespace es::raft {

// See quiescence.cpp. kWaking: quiescence has ended, but the leader has sent nothing since.
enum class Activity : uint8_t { kActive, kQuiescent, kWaking };

struct Following {
  PeerId leader = kNoPeer;  // kNoPeer: unknown
  Activity activity = Activity::kActive;
  int unannounced_ticks = 0;  // while quiescent, since the leader's last message
};

struct Campaigning {
  bool pre = false;  // pre-vote: asks whether a campaign can succeed (thesis §9.6)
  std::map<PeerId, bool> votes;
};

// A read waits until a quorum has replied to a heartbeat of its round or a later one.
struct WaitingRead {
  PeerId from;  // the leader itself, or the follower that asked
  uint64_t context;
  uint64_t round;
  Index index;
};

struct Leading {
  std::map<PeerId, Progress> peers;  // the other members, and members about to leave
  PeerId transferee = kNoPeer;       // takes over as soon as it holds the whole log
  uint64_t read_round = 0;           // the newest
  std::deque<WaitingRead> reads;     // ordered by round
  // Sender and context of reads that arrived before the first commit of this term. They have no
  // index yet (Raft §8).
  std::vector<std::pair<PeerId, uint64_t>> early_reads;
  int64_t idle_heartbeats = 0;  // in a row
  bool quiescent = false;
};

}  // namespace es::raft
