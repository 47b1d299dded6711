#include "core/identity/authorization.h"

#include <iterator>

namespace es::identity {

namespace {

constexpr uint8_t bit(Sender sender) {
  return static_cast<uint8_t>(1u << static_cast<unsigned>(sender));
}
constexpr uint8_t bit(Receiver receiver) {
  return static_cast<uint8_t>(1u << static_cast<unsigned>(receiver));
}

// Only the leader of the open session assigns work. Every confirmed manager can open a session or
// end a membership.
constexpr uint8_t kFromLeader = bit(Sender::kLeader);
constexpr uint8_t kFromManagers = kFromLeader | bit(Sender::kManager);
// A manager with old tables may not know that the current leader is a manager. It must accept the
// leader's Raft messages to catch up (Raft itself checks terms and logs), and replies to its own
// requests.
constexpr uint8_t kFromAnyManager = kFromManagers | bit(Sender::kUnconfirmed);
constexpr uint8_t kFromMembers = kFromAnyManager | bit(Sender::kWorker);
constexpr uint8_t kFromJoiner = bit(Sender::kUnauthenticated);

constexpr uint8_t kToLeader = bit(Receiver::kLeader);
constexpr uint8_t kToManagers = kToLeader | bit(Receiver::kManager);
constexpr uint8_t kToFollowers = bit(Receiver::kManager) | bit(Receiver::kWorker);
constexpr uint8_t kToAll = kToManagers | bit(Receiver::kWorker);

// Values for Rule::max_bytes.
constexpr size_t kKiB = 1024;
constexpr size_t kShort = 4 * kKiB;      // a few numbers and addresses
constexpr size_t kFrame = 4'096 * kKiB;  // the largest message (platform/linux/transport/frame.h)

// A list of small items needs more bytes in memory than on the wire: a reported task five times as
// many, an assigned task or a label eight to sixteen times. Short messages get a small budget.
// These are values for Rule::memory_base.
constexpr size_t kSmall = 64 * kKiB;
constexpr size_t kLarge = 1'024 * kKiB;

using K = MessageKind;

constexpr Rule kRules[] = {
    {K::kRaft, "Raft", kFromAnyManager, kToManagers, kFrame, kLarge, 8},
    // A board asks any node that it finds. A manager forwards the request with the board's address.
    {K::kJoinRequest, "JoinRequest", kFromJoiner | kFromManagers, kToAll, 16 * kKiB, 16 * kKiB, 4},
    {K::kJoinReply, "JoinReply", kFromAnyManager, kToManagers, 256 * kKiB, kSmall, 8},
    {K::kCertificateRequest, "CertificateRequest", kFromMembers, kToLeader, 8 * kKiB, kSmall, 4},
    {K::kCertificateReply, "CertificateReply", kFromLeader, kToAll, 64 * kKiB, kSmall, 4},
    {K::kRegister, "Register", kFromMembers, kToManagers, 32 * kKiB, kSmall, 4},
    {K::kSessionInfo, "SessionInfo", kFromManagers, kToAll, 512 * kKiB, kLarge, 8},
    {K::kAssignments, "Assignments", kFromLeader, kToAll, kFrame, kLarge, 16},
    {K::kStatusReport, "StatusReport", kFromMembers, kToLeader, kFrame, kSmall, 6},
    {K::kStatusAck, "StatusAck", kFromLeader, kToAll, kShort, kSmall, 4},
    {K::kCommandRequest, "CommandRequest", kFromManagers, kToManagers, kFrame, 4 * kLarge, 8},
    {K::kCommandReply, "CommandReply", kFromAnyManager, kToManagers, 512 * kKiB, kLarge, 8},
    {K::kLeaderHello, "LeaderHello", kFromManagers, kToAll, kShort, kSmall, 4},
    {K::kNotLeader, "NotLeader", kFromManagers, kToAll, kShort, kSmall, 4},
    // A leader is never told this: a majority confirms that it is a member.
    {K::kRemoved, "Removed", kFromManagers, kToFollowers, kShort, kSmall, 4},
    {K::kLeaving, "Leaving", kFromMembers, kToLeader, kShort, kSmall, 4},
    // A leader that was demoted must be able to answer that the session is over.
    {K::kSessionCheck, "SessionCheck", kFromMembers, kToAll, kShort, kSmall, 4},
    {K::kSessionState, "SessionState", kFromMembers, kToAll, kShort, kSmall, 4},
    // A follower challenges, too, if a board claims to be the leader's node.
    {K::kIdentityChallenge, "IdentityChallenge", kFromManagers, kToAll, kShort, kSmall, 4},
    {K::kIdentityReply, "IdentityReply", kFromMembers, kToManagers, kShort, kSmall, 4},
    {K::kFenceClone, "FenceClone", kFromManagers, kToAll, kShort, kSmall, 4},
    {K::kStateHashCheck, "StateHashCheck", kFromLeader, kToManagers, kShort, kSmall, 4},
    {K::kIdentityConflict, "IdentityConflict", kFromMembers, kToManagers, kShort, kSmall, 4},
    {K::kAssignmentsAck, "AssignmentsAck", kFromMembers, kToLeader, kShort, kSmall, 4},
    // The manager of a restored cluster is a new node. Only a manager accepts it unconfirmed
    // (core/node/restore/restore_protocol.cpp).
    {K::kClusterRestored, "ClusterRestored", kFromAnyManager, kToAll, 16 * kKiB, kSmall, 4},
    {K::kSurvivorReport, "SurvivorReport", kFromMembers, kToLeader, 2'048 * kKiB, kLarge, 8},
    {K::kDiskBusy, "DiskBusy", kFromManagers, kToManagers, kShort, kSmall, 4},
    // A reply counts only from a manager, or from the node of that mirror.
    {K::kOwnershipQuery, "OwnershipQuery", kFromMembers, kToAll, 64 * kKiB, kSmall, 8},
    {K::kOwnershipReply, "OwnershipReply", kFromMembers, kToAll, 64 * kKiB, kSmall, 4},
    {K::kRebootOrder, "RebootOrder", kFromLeader, kToAll, kShort, kSmall, 4},
    {K::kImageSearch, "ImageSearch", kFromMembers, kToManagers, kShort, kSmall, 4},
    {K::kImagePoll, "ImagePoll", kFromManagers, kToAll, kShort, kSmall, 4},
    // These two replies count only from the node that was asked.
    {K::kImageOffers, "ImageOffers", kFromMembers, kToAll, 16 * kKiB, kSmall, 4},
    {K::kBlobChunk, "BlobChunk", kFromMembers, kToAll, 65 * kKiB, kSmall, 4},
    {K::kBlobRequest, "BlobRequest", kFromMembers, kToAll, kShort, kSmall, 4},
    // Only a manager may speak for another node. The payload is checked again by its own rule.
    {K::kRelayRequest, "RelayRequest", kFromMembers, bit(Receiver::kManager), kFrame, kSmall, 4},
    {K::kRelayed, "Relayed", kFromManagers, kToLeader | bit(Receiver::kWorker), kFrame, kSmall, 4},
    // Only a manager may enter a task or read its log. Replies count only from the node that was asked.
    {K::kStreamInput, "StreamInput", kFromManagers, kToAll, 33 * kKiB, kSmall, 4},
    {K::kStreamOutput, "StreamOutput", kFromMembers, kToManagers, 33 * kKiB, kSmall, 4},
    {K::kReadingsRequest, "ReadingsRequest", kFromManagers, kToAll, kShort, kSmall, 4},
    // The ages of kMaxVolumesPerNode mirrors take about 128 KiB.
    {K::kReadingsReply, "ReadingsReply", kFromMembers, kToManagers, 192 * kKiB, kSmall, 4},
    // A node takes a pass only from the node that the leader has named for that mirror.
    {K::kPassStream, "PassStream", kFromMembers, kToAll, 33 * kKiB, kSmall, 4},
    {K::kHistorySync, "HistorySync", kFromManagers, kToManagers, 128 * kKiB, 2 * kSmall, 4},
    {K::kSetClock, "SetClock", kFromManagers, kToAll, kShort, kSmall, 4},
};

}  // namespace

RuleList rules() { return {std::begin(kRules), std::end(kRules)}; }

const Rule* rule_of(MessageKind kind) {
  for (const Rule& rule : kRules) {
    if (rule.kind == kind) return &rule;
  }
  return nullptr;
}

Sender sender_of(const std::optional<PeerIdentity>& peer, ClusterId own_cluster, PeerRole role) {
  if (!peer) return Sender::kUnauthenticated;
  if (peer->cluster != own_cluster) return Sender::kForeign;
  if (role == PeerRole::kRemoved) return Sender::kRemoved;
  if (peer->role != NodeRole::kManager) return Sender::kWorker;
  switch (role) {
    case PeerRole::kUnknown:
      return Sender::kUnconfirmed;
    case PeerRole::kManager:
      return Sender::kManager;
    case PeerRole::kLeader:
      return Sender::kLeader;
    default:
      return Sender::kWorker;
  }
}

bool authorize(Sender sender, MessageKind kind, Receiver receiver) {
  const Rule* rule = rule_of(kind);
  if (rule == nullptr) return false;
  // A worker replies to an unauthenticated peer only to say that it is the wrong node to ask.
  // Members ask the right one.
  if (kind == K::kJoinRequest && sender != Sender::kUnauthenticated &&
      receiver == Receiver::kWorker)
    return false;
  return (rule->senders & bit(sender)) != 0 && (rule->receivers & bit(receiver)) != 0;
}

size_t memory_budget(MessageKind kind, size_t message_bytes) {
  const Rule* rule = rule_of(kind);
  return rule == nullptr ? 0 : rule->memory_base + rule->memory_per_byte * message_bytes;
}

}  // namespace es::identity
