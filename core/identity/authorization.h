#pragma once
// Authorization: which node may send which message to which node. One table contains all rules.
// core/node checks it in one place (LocalNode::authorize) for every message from another node,
// after the first bytes and before the rest is decoded.
//
// A certificate proves a node's cluster, and its role at the time the certificate was issued. Its
// current role comes from what the receiver knows: the list of removed nodes, the tables, and the
// managers that the leader has named.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/id.h"
#include "core/model/peer_identity.h"

namespace es::identity {

// The numbers are those on the wire: the position of a message in node::Body, from 1.
enum class MessageKind : uint8_t {
  kRaft = 1,
  kJoinRequest = 2,
  kJoinReply = 3,
  kCertificateRequest = 4,
  kCertificateReply = 5,
  kRegister = 6,
  kSessionInfo = 7,
  kAssignments = 8,
  kStatusReport = 9,
  kStatusAck = 10,
  kCommandRequest = 11,
  kCommandReply = 12,
  kLeaderHello = 13,
  kNotLeader = 14,
  kRemoved = 15,
  kLeaving = 16,
  kSessionCheck = 17,
  kSessionState = 18,
  kIdentityChallenge = 19,
  kIdentityReply = 20,
  kFenceClone = 21,
  kStateHashCheck = 22,
  kIdentityConflict = 23,
  kAssignmentsAck = 24,
  kClusterRestored = 25,
  kSurvivorReport = 26,
  kDiskBusy = 27,
  kOwnershipQuery = 28,
  kOwnershipReply = 29,
  kRebootOrder = 30,
  // Messages for images, relays, streams and readings, which the core does not process
  // (core/driver/envelope.h): the position there, plus 64.
  kImageSearch = 66,
  kImagePoll = 67,
  kImageOffers = 68,
  kBlobRequest = 69,
  kBlobChunk = 70,
  kRelayRequest = 71,
  kRelayed = 72,
  kStreamInput = 73,
  kStreamOutput = 74,
  kReadingsRequest = 75,
  kReadingsReply = 76,
  kPassStream = 77,
  kHistorySync = 78,
  kSetClock = 79,
};

// This kind and all later ones bypass the node's step function.
constexpr MessageKind kFirstOutOfBandKind = MessageKind::kImageSearch;

// How the receiver classifies a sender.
enum class Sender : uint8_t {
  kUnauthenticated,  // no certificate: a board that wants to join
  kForeign,          // from another cluster
  kRemoved,          // was removed, whatever its certificate says
  kWorker,           // a worker, or a former manager with an old certificate
  // Its certificate says "manager", but the receiver has no confirmation of this yet.
  kUnconfirmed,
  kManager,
  kLeader,  // the manager with which the receiver's session is open, in that session's term
};
constexpr Sender kSenders[] = {Sender::kUnauthenticated, Sender::kForeign,     Sender::kRemoved,
                               Sender::kWorker,          Sender::kUnconfirmed, Sender::kManager,
                               Sender::kLeader};

enum class Receiver : uint8_t { kWorker, kManager, kLeader };
constexpr Receiver kReceivers[] = {Receiver::kWorker, Receiver::kManager, Receiver::kLeader};

// What the receiver knows about a member, besides its certificate.
enum class PeerRole : uint8_t { kUnknown, kRemoved, kNoManager, kManager, kLeader };

struct Rule {
  MessageKind kind;
  std::string_view name;
  uint8_t senders;         // bit = Sender
  uint8_t receivers;       // bit = Receiver
  size_t max_bytes;        // of the message on the wire
  size_t memory_base;      // bytes of memory that decoding may always use
  size_t memory_per_byte;  // additional bytes for each byte of the message
};

struct RuleList {
  const Rule* first;
  const Rule* last;
  const Rule* begin() const { return first; }
  const Rule* end() const { return last; }
};
// Contains each kind once.
RuleList rules();

// Null for a kind that this version does not know, and that no node may send.
const Rule* rule_of(MessageKind kind);

// Classifies a sender. `peer` is empty for a peer without a certificate.
Sender sender_of(const std::optional<PeerIdentity>& peer, ClusterId own_cluster, PeerRole role);

// Returns true if the rules allow this message; false for an unknown kind.
bool authorize(Sender sender, MessageKind kind, Receiver receiver);

// How much memory the decoded message may use, including texts and containers. Pre: rule_of(kind).
size_t memory_budget(MessageKind kind, size_t message_bytes);

}  // namespace es::identity
