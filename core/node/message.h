#pragma once
// Message: everything that nodes send each other over their mutually authenticated connections
// (gossip uses its own datagrams). core/identity/authorization.h defines who may send what.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/base/fields.h"
#include "core/identity/authorization.h"
#include "core/model/address.h"
#include "core/orchestrator/commands/command.h"
#include "core/raft/message.h"
#include "core/wire/join.h"
#include "core/wire/ownership.h"
#include "core/wire/restore.h"
#include "core/wire/session.h"

namespace es::node {

// A follower forwards a client's command to the leader, and gets a CommandReply.
struct CommandRequest {
  uint64_t request = 0;  // the sender's number for it
  orchestrator::Command command;

  static constexpr auto kFields = field_list(field(1, "Request", &CommandRequest::request),
                                             field(2, "Command", &CommandRequest::command));
};

struct CommandReply {
  uint64_t request = 0;
  uint64_t applied_index = 0;  // the client can read its own write once this is applied
  uint8_t error_code = 0;      // Errc + 1; 0: no error
  std::string error_message;
  orchestrator::CommandResult result;
  bool not_leader = false;  // nothing was done; another manager may be asked
  Reason error_reason = Reason::kNone;

  static constexpr auto kFields = field_list(field(1, "Request", &CommandReply::request),
                                             field(2, "AppliedIndex", &CommandReply::applied_index),
                                             field(3, "ErrorCode", &CommandReply::error_code),
                                             field(4, "ErrorMessage", &CommandReply::error_message),
                                             field(5, "Answer", &CommandReply::result),
                                             field(6, "NotLeader", &CommandReply::not_leader),
                                             field(7, "ErrorReason", &CommandReply::error_reason));
};

// Returns the reply that fails `request` with `error`.
CommandReply refusal_of(uint64_t request, const Error& error);
// Returns the reply that refuses a join with `error`, and lets the joiner ask another manager.
wire::JoinReply ask_another(const wire::JoinRequest& request, std::string error);

// A new leader sends this to every node. The agents then open their sessions with it.
struct LeaderHello {
  uint64_t term = 0;
  wire::ManagerAddress leader;

  static constexpr auto kFields =
      field_list(field(1, "Term", &LeaderHello::term), field(2, "Leader", &LeaderHello::leader));
};

// A manager that does not lead replies to a Register with this. An empty leader means that it knows
// none.
struct NotLeader {
  uint64_t term = 0;
  wire::ManagerAddress leader;

  static constexpr auto kFields =
      field_list(field(1, "Term", &NotLeader::term), field(2, "Leader", &NotLeader::leader));
  bool operator==(const NotLeader&) const = default;
};

// The node is no longer a member. It stops its tasks and forgets the cluster.
struct Removed {
  static constexpr auto kFields = field_list();
};

// A member leaves voluntarily.
struct Leaving {
  // It was admitted but could not start: remove it from the tables
  bool never_started = false;

  static constexpr auto kFields = field_list(field(1, "NeverStarted", &Leaving::never_started));
};

// Two boards claim to be this node. Each one replies with the incarnation of its own start
// (core/node/fencing/clone_detector.h).
struct IdentityChallenge {
  // A random number: a reply proves that the node was alive after the challenge was sent
  uint64_t nonce = 0;

  static constexpr auto kFields = field_list(field(1, "Question", &IdentityChallenge::nonce));
};

// The reply to an IdentityChallenge. Clones of an only manager also send it to each other, with
// nonce 0.
struct IdentityReply {
  uint64_t nonce = 0;
  uint64_t incarnation = 0;
  // Time since the start of an only manager; the maximum for a member of a group. Sent only to a
  // board with the same identity
  Duration age;
  uint64_t term = 0;  // Raft's term; sent like `age`

  static constexpr auto kFields =
      field_list(field(1, "Question", &IdentityReply::nonce),
                 field(2, "Incarnation", &IdentityReply::incarnation),
                 field(3, "Age", &IdentityReply::age), field(4, "Term", &IdentityReply::term));
};

// Of two boards with one identity, the board with this incarnation is fenced. Sent to both.
struct FenceClone {
  uint64_t incarnation = 0;
  uint64_t starts = 0;  // the start count of that board

  static constexpr auto kFields = field_list(field(1, "Incarnation", &FenceClone::incarnation),
                                             field(2, "Starts", &FenceClone::starts));
};

// The leader's tables have this state hash at this index (core/node/manager/state_hash_log.h).
// Managers whose state hash differs drop their tables.
struct StateHashCheck {
  uint64_t term = 0;
  uint64_t index = 0;
  uint64_t state_hash = 0;

  static constexpr auto kFields =
      field_list(field(1, "Term", &StateHashCheck::term), field(2, "Index", &StateHashCheck::index),
                 field(3, "History", &StateHashCheck::state_hash));
};

// Sent to the leader that has the sender's session: another board with the same identity claims to
// lead, from `address`.
struct IdentityConflict {
  SocketAddress address;

  static constexpr auto kFields = field_list(field(1, "Address", &IdentityConflict::address));
};

// From a manager to all managers, each second while a write is late although its device works. The
// commands that wait for the log then wait longer.
struct DiskBusy {
  static constexpr auto kFields = field_list();
};

// From the leader, again and again while it is the node's turn in a rolling reboot.
struct RebootOrder {
  uint64_t reboot = 0;   // RollingReboot::id
  uint64_t boot_id = 0;  // the order is void in any other boot

  static constexpr auto kFields = field_list(field(1, "Reboot", &RebootOrder::reboot),
                                             field(2, "BootID", &RebootOrder::boot_id));
};

// Add alternatives only at the end, because their numbers are their positions.
using Body =
    std::variant<raft::Message, wire::JoinRequest, wire::JoinReply, wire::CertificateRequest,
                 wire::CertificateReply, wire::Register, wire::SessionInfo, wire::Assignments,
                 wire::StatusReport, wire::StatusAck, CommandRequest, CommandReply, LeaderHello,
                 NotLeader, Removed, Leaving, wire::SessionCheck, wire::SessionState,
                 IdentityChallenge, IdentityReply, FenceClone, StateHashCheck, IdentityConflict,
                 wire::AssignmentsAck, wire::ClusterRestored, wire::SurvivorReport, DiskBusy,
                 wire::OwnershipQuery, wire::OwnershipReply, RebootOrder>;

struct Message {
  Body body;
  uint64_t incarnation = 0;  // of the sender's start (see CloneDetector); 0: unknown

  static constexpr auto kFields =
      field_list(field(1, "Body", &Message::body), field(2, "Incarnation", &Message::incarnation));
};

static_assert(std::variant_size_v<Body> == static_cast<size_t>(identity::MessageKind::kRebootOrder),
              "a new message needs its rule in core/identity/authorization.cpp");

constexpr identity::MessageKind kind_of(const Body& body) {
  return static_cast<identity::MessageKind>(body.index() + 1);
}
// Reads the kind from the first bytes of an encoded Message. Returns nothing if they do not belong
// to a Message. This version may not know the kind; the rules decide what happens then.
std::optional<identity::MessageKind> kind_of(std::string_view message);

}  // namespace es::node
