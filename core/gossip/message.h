#pragma once
// Gossip messages. A datagram contains one Packet: a body of the failure detector, and attached
// rumours (SWIM §4.1). A TableSync is a complete table, sent over a reliable channel. The platform
// encrypts the messages. Decoding trusts nothing, because even a member can send invalid data.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/model/address.h"

namespace es::gossip {

// Before encryption. The encrypted datagram fits the smallest IPv6 path MTU of 1,280.
constexpr size_t kMaxDatagramBytes = 1'200;
// Must be above the largest cluster (1,000 nodes in the simulator), with room for dead members.
constexpr size_t kMaxMembers = 1'500;
// For an encoded TableSync. Must hold kMaxMembers records with IPv6 addresses.
constexpr size_t kMaxSyncBytes = 256 * 1'024;
// Leaves room for 2^27 starts in the lower half of the range; higher values are malformed.
constexpr uint64_t kMaxIncarnation = uint64_t{1} << 48;
// At each start, a node begins with an incarnation that is this much higher than at the last start.
// Must be above the number of refutations in one run, so that it supersedes the one that other
// members remember.
constexpr uint64_t kIncarnationsPerStart = uint64_t{1} << 20;
// How far a rumour may raise the known incarnation of a member: enough for 16 restarts that this
// node has missed. Above that, the member gets a challenge.
constexpr uint64_t kMaxIncarnationJump = 16 * kIncarnationsPerStart;

// The order is the precedence at equal incarnation: see MemberRecord::supersedes.
enum class MemberState : uint8_t { kAlive = 0, kSuspect = 1, kDead = 2, kLeft = 3 };
constexpr auto enum_names(MemberState) {
  return std::array{EnumName{MemberState::kAlive, "alive"},
                    EnumName{MemberState::kSuspect, "suspect"},
                    EnumName{MemberState::kDead, "dead"}, EnumName{MemberState::kLeft, "left"}};
}

struct MemberRecord {
  NodeId node;
  MemberState state = MemberState::kAlive;
  uint64_t incarnation = 0;  // raised only by the member itself, to refute or to announce
  SocketAddress address;

  // Number 5 was an unused text.
  static constexpr auto kFields =
      field_list(field(1, "Node", &MemberRecord::node), field(2, "State", &MemberRecord::state),
                 field(3, "Incarnation", &MemberRecord::incarnation),
                 field(4, "Address", &MemberRecord::address));
  bool operator==(const MemberRecord&) const = default;

  bool live() const { return state == MemberState::kAlive || state == MemberState::kSuspect; }

  // The table in SWIM §4.2 as one total order, so that tables agree after the same rumours in any
  // order. The higher incarnation wins, and for equal ones the worse state. Unlike SWIM, a higher
  // incarnation also revives a dead member, because a board may be plugged in again.
  bool supersedes(const MemberRecord& other) const {
    return std::pair(incarnation, state) > std::pair(other.incarnation, other.state);
  }
};

struct Rumour {
  MemberRecord record;
  NodeId reporter;  // the node that suspects the member or found it dead, or empty

  static constexpr auto kFields =
      field_list(field(1, "Record", &Rumour::record), field(2, "Reporter", &Rumour::reporter));
};

// A direct probe (SWIM §3.1), or a challenge.
struct Ping {
  uint64_t sequence = 0;
  NodeId target;        // another node may have this address now
  uint64_t digest = 0;  // of the sender's live members; 0: none sent

  static constexpr auto kFields =
      field_list(field(1, "Sequence", &Ping::sequence), field(2, "Target", &Ping::target),
                 field(3, "Digest", &Ping::digest));
};

// Asks the receiver to probe `target` for the sender: SWIM's ping-req (§3.1).
struct PingRequest {
  uint64_t sequence = 0;
  NodeId target;
  SocketAddress address;

  static constexpr auto kFields = field_list(field(1, "Sequence", &PingRequest::sequence),
                                             field(2, "Target", &PingRequest::target),
                                             field(3, "Address", &PingRequest::address));
};

// The reply to a Ping, directly or through a relay.
struct Ack {
  uint64_t sequence = 0;
  NodeId node;               // the node that was probed; empty: the sender
  uint64_t digest = 0;       // of the sender's live members; 0 if equal to the ping's, or relayed
  uint64_t incarnation = 0;  // of the sender; 0: none sent

  static constexpr auto kFields =
      field_list(field(1, "Sequence", &Ack::sequence), field(2, "Node", &Ack::node),
                 field(3, "Digest", &Ack::digest), field(4, "Incarnation", &Ack::incarnation));
};

// A relay's reply that the target sent no ack. It shows that the requester's own link works
// (Lifeguard §IV-A).
struct Nack {
  uint64_t sequence = 0;

  static constexpr auto kFields = field_list(field(1, "Sequence", &Nack::sequence));
};

// Requests the member table. The joiner's own record is among the rumours.
struct Join {
  static constexpr auto kFields = field_list();
};

// An empty body, for a packet that only carries rumours.
struct Spread {
  static constexpr auto kFields = field_list();
};

using Body = std::variant<Ping, PingRequest, Ack, Nack, Join, Spread>;

struct Packet {
  ClusterId cluster;
  NodeId from;
  Body body;
  std::vector<Rumour> rumours;
  uint64_t start = 0;  // the sender's start, and its number for this datagram: see ReplayGuard
  uint64_t number = 0;

  static constexpr auto kFields =
      field_list(field(1, "Cluster", &Packet::cluster), field(2, "From", &Packet::from),
                 field(3, "Body", &Packet::body), field(4, "Rumours", &Packet::rumours),
                 field(5, "Start", &Packet::start), field(6, "Number", &Packet::number));
};

struct TableSync {
  ClusterId cluster;
  NodeId from;
  bool reply_wanted = false;
  std::vector<MemberRecord> members;  // the sender first
  // For the ReplayGuard. Tables are numbered separately from datagrams, because the two channels
  // can overtake each other.
  uint64_t start = 0;
  uint64_t number = 0;
  // Identifies a request; the reply repeats it. 0: no reply is awaited.
  uint64_t sequence = 0;

  static constexpr auto kFields = field_list(
      field(1, "Cluster", &TableSync::cluster), field(2, "From", &TableSync::from),
      field(3, "ReplyWanted", &TableSync::reply_wanted), field(4, "Members", &TableSync::members),
      field(5, "Start", &TableSync::start), field(6, "Number", &TableSync::number),
      field(7, "Sequence", &TableSync::sequence));
};

// Errors of both: kCorrupt for bytes that no version writes. All values in the result are in range.
Result<Packet> decode_datagram(std::string_view bytes);
Result<TableSync> decode_sync(std::string_view bytes);

// Bytes that `rumour` takes inside a Packet.
size_t encoded_size(const Rumour& rumour);

}  // namespace es::gossip
