#pragma once
// CloneDetector: decides which of two boards with the same identity is admitted, and which is
// fenced as a clone (docs/internals/design/consensus.md#clones). If a data directory is copied, two
// boards have the same certificate. Their incarnation distinguishes them: a random number that a
// daemon draws at each start.
//
// The tables contain the last accepted incarnation of each node, and the one before. If a board
// registers with
//
//     the accepted incarnation      it is the same process: admit it
//     another one, while the        it is a restart, or impossible to tell: admit it at once
//       accepted one is lost or
//       was silent lately
//     another one, while the        challenge the node repeatedly, for kConflictTimeout. If the
//       accepted one was active     accepted one replies, fence the claimant; otherwise, it was
//       lately                      a restart
//     the one before the            this may be a late message from an old process: challenge the
//       accepted one                node. If the previous one replies, the accepted one is the
//                                   clone: fence that one
//     one that was fenced           fence it again
//     none                          admit it if the tables contain none for this node either
//
// A reply contains the nonce of the challenge, which proves that its sender was alive after the
// challenge was sent. Therefore, a restart is never mistaken for a clone, even if messages from the
// old process arrive late. Challenges, replies and verdicts are sent over every connection with the
// identity, so it does not matter which one the transport prefers.
//
// A CloneDetector exists for one leader's term.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/id.h"
#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/node/leader/node_liveness.h"
#include "core/wire/session.h"

namespace es::node {

// How long the older board has to reply to a challenge. Must exceed kMinRegisterBackoff, after
// which an original that lost its connection dials again. A restart can be delayed by this much.
constexpr Duration kConflictTimeout = seconds(2);
// Far below kConflictTimeout, so that a lost challenge or connection does not decide a conflict.
constexpr Duration kChallengeInterval = milliseconds(200);
// An agent with an intact session is never silent for this long.
constexpr Duration kAcceptedIdleTimeout = kSessionLateTimeout;

// How many fenced incarnations are remembered for each node (the latest ones). Each restart of a
// clone adds one; one that was forgotten is challenged again.
constexpr size_t kMaxFenced = 8;

class CloneDetector {
 public:
  struct Incarnations {
    uint64_t accepted = 0;
    uint64_t previous = 0;
    bool operator==(const Incarnations&) const = default;
  };
  enum class Verdict : uint8_t { kAdmit, kWait, kFence };
  struct Fenced {
    NodeId node;
    // Registration of the clone, as far as known. Its incarnation is always known.
    wire::Register registration;
    std::optional<wire::Register> readmitted;  // the board that is accepted again
  };
  struct Admitted {
    NodeId node;
    wire::Register registration;
  };
  struct Challenge {
    NodeId node;
    uint64_t nonce = 0;
  };

  // Sets what the tables contain. The leader's own decisions are newer than its tables, so they are
  // kept. A follower sets `is_follower` to use the tables.
  void set_known(NodeId node, Incarnations incarnations, bool is_follower = false);
  // Decides about a registration by the table above. `prng` draws the nonce of a challenge.
  Verdict on_register(Instant now, NodeId node, const wire::Register& registration, Prng& prng);
  // Returns true if Raft may count messages from this board. In each term, this is the first board
  // that sent one, until its connection is lost or another board is admitted. During a conflict, it
  // is the accepted board.
  bool authorize_raft(NodeId node, uint64_t incarnation);
  // The accepted board sent a message.
  void record_contact(Instant now, NodeId node);
  // No connection with this identity is left.
  void peer_lost(NodeId node);
  // The node was removed from the cluster.
  void forget(NodeId node);
  // Returns the board that must be fenced because of this reply, if any.
  std::optional<Fenced> on_reply(Instant now, NodeId node, uint64_t nonce, uint64_t incarnation);
  // Returns the boards that have waited long enough and are admitted now.
  std::vector<Admitted> take_admitted(Instant now);
  std::vector<Challenge> take_challenges(Instant now);
  Instant next_deadline() const;

  bool is_fenced(NodeId node, uint64_t incarnation) const;
  Incarnations incarnations_of(NodeId node) const;
  // The start count of the board that was last admitted during this term; 0: none.
  uint64_t start_count(NodeId node) const;

 private:
  struct Conflict {
    wire::Register claimant;  // the board accepted earlier, if `is_previous`
    bool is_previous = false;
    uint64_t nonce = 0;
    Instant deadline;
    Instant next_challenge;
  };
  struct Identity {
    Incarnations known;
    wire::Register accepted;  // if it registered in this term
    std::optional<Instant> last_contact;
    uint64_t raft_sender = 0;  // see authorize_raft(); 0: no board yet
    std::vector<uint64_t> fenced;
  };
  static void accept(Identity& identity, Instant now, const wire::Register& registration);
  static void fence(Identity& identity, uint64_t incarnation);

  std::map<NodeId, Identity> identities_;
  std::map<NodeId, Conflict> conflicts_;  // few: each step looks at all of them
};

}  // namespace es::node
