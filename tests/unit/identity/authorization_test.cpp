// Which sender may send which kind of message to which receiver: all combinations.

#include <map>
#include <string>

#include "doctest/doctest.h"

#include "core/identity/authorization.h"

namespace es::identity {

namespace {

constexpr ClusterId kOwn{{1, 1}};
constexpr ClusterId kOther{{2, 2}};
constexpr NodeId kNode{{0, 5}};

// s unauthenticated, f foreign, r removed, w worker, u unconfirmed, m manager, l leader; -: no
// sender
constexpr const char* kLetters = "sfrwuml";

struct Row {
  const char* kind;
  const char* to_worker;
  const char* to_manager;
  const char* to_leader;
};

constexpr Row kTable[] = {
    {"Raft", "-", "uml", "uml"},
    {"JoinRequest", "s", "sml", "sml"},
    {"JoinReply", "-", "uml", "uml"},
    {"CertificateRequest", "-", "-", "wuml"},
    {"CertificateReply", "l", "l", "l"},
    {"Register", "-", "wuml", "wuml"},
    {"SessionInfo", "ml", "ml", "ml"},
    {"Assignments", "l", "l", "l"},
    {"StatusReport", "-", "-", "wuml"},
    {"StatusAck", "l", "l", "l"},
    {"CommandRequest", "-", "ml", "ml"},
    {"CommandReply", "-", "uml", "uml"},
    {"LeaderHello", "ml", "ml", "ml"},
    {"NotLeader", "ml", "ml", "ml"},
    {"Removed", "ml", "ml", "-"},
    {"Leaving", "-", "-", "wuml"},
    {"SessionCheck", "wuml", "wuml", "wuml"},
    {"SessionState", "wuml", "wuml", "wuml"},
    {"IdentityChallenge", "ml", "ml", "ml"},
    {"IdentityReply", "-", "wuml", "wuml"},
    {"FenceClone", "ml", "ml", "ml"},
    {"StateHashCheck", "-", "l", "l"},
    {"IdentityConflict", "-", "wuml", "wuml"},
    {"AssignmentsAck", "-", "-", "wuml"},
    {"ClusterRestored", "uml", "uml", "uml"},
    {"SurvivorReport", "-", "-", "wuml"},
    {"DiskBusy", "-", "ml", "ml"},
    {"OwnershipQuery", "wuml", "wuml", "wuml"},
    {"OwnershipReply", "wuml", "wuml", "wuml"},
    {"RebootOrder", "l", "l", "l"},
    {"ImageSearch", "-", "wuml", "wuml"},
    {"ImagePoll", "ml", "ml", "ml"},
    {"ImageOffers", "wuml", "wuml", "wuml"},
    {"BlobRequest", "wuml", "wuml", "wuml"},
    {"BlobChunk", "wuml", "wuml", "wuml"},
    {"RelayRequest", "-", "wuml", "-"},
    {"Relayed", "ml", "-", "ml"},
    {"StreamInput", "ml", "ml", "ml"},
    {"StreamOutput", "-", "wuml", "wuml"},
    {"ReadingsRequest", "ml", "ml", "ml"},
    {"ReadingsReply", "-", "wuml", "wuml"},
    {"PassStream", "wuml", "wuml", "wuml"},
    {"HistorySync", "-", "ml", "ml"},
    {"SetClock", "ml", "ml", "ml"},
};

const char* senders_of(const Row& row, Receiver receiver) {
  if (receiver == Receiver::kWorker) return row.to_worker;
  return receiver == Receiver::kManager ? row.to_manager : row.to_leader;
}

}  // namespace

TEST_CASE("every kind of message, sender and receiver") {
  std::map<std::string, Row> expected;
  for (const Row& row : kTable) expected.emplace(row.kind, row);
  size_t pairs = 0;
  for (const Rule& rule : rules()) {
    const auto row = expected.find(std::string(rule.name));
    REQUIRE(row != expected.end());
    for (const Receiver receiver : kReceivers) {
      const std::string allowed = senders_of(row->second, receiver);
      for (const Sender sender : kSenders) {
        CAPTURE(rule.name);
        CAPTURE(kLetters[static_cast<size_t>(sender)]);
        CAPTURE(static_cast<int>(receiver));
        const bool expects =
            allowed.find(kLetters[static_cast<size_t>(sender)]) != std::string::npos;
        CHECK(authorize(sender, rule.kind, receiver) == expects);
        ++pairs;
      }
    }
    expected.erase(row);
  }
  CHECK(expected.empty());
  CHECK(pairs == std::size(kTable) * 7 * 3);
}

TEST_CASE("no sender may send a kind of message that this version does not know") {
  for (const int kind : {0, 63, 64, 65, 82, 255}) {
    CAPTURE(kind);
    const auto unknown = static_cast<MessageKind>(kind);
    CHECK(rule_of(unknown) == nullptr);
    CHECK(memory_budget(unknown, 1'000'000) == 0);
    for (const Receiver receiver : kReceivers) {
      for (const Sender sender : kSenders) CHECK_FALSE(authorize(sender, unknown, receiver));
    }
  }
}

TEST_CASE("a sender's class depends on its certificate and on what the receiver knows") {
  struct Case {
    const char* name;
    std::optional<PeerIdentity> peer;
    PeerRole role;
    Sender sender;
  };
  const PeerIdentity worker{kOwn, kNode, NodeRole::kWorker};
  const PeerIdentity manager{kOwn, kNode, NodeRole::kManager};
  const PeerIdentity odd{kOwn, kNode, static_cast<NodeRole>(9)};
  for (const Case& c : {
           Case{"no certificate", std::nullopt, PeerRole::kLeader, Sender::kUnauthenticated},
           Case{"another cluster's manager", PeerIdentity{kOther, kNode, NodeRole::kManager},
                PeerRole::kLeader, Sender::kForeign},
           Case{"a removed manager", manager, PeerRole::kRemoved, Sender::kRemoved},
           Case{"a removed worker", worker, PeerRole::kRemoved, Sender::kRemoved},
           Case{"a worker", worker, PeerRole::kUnknown, Sender::kWorker},
           Case{"a worker that is to be a manager and has no certificate yet", worker,
                PeerRole::kManager, Sender::kWorker},
           Case{"a worker that claims to lead", worker, PeerRole::kLeader, Sender::kWorker},
           Case{"an unknown role", odd, PeerRole::kManager, Sender::kWorker},
           Case{"a demoted manager with its old certificate", manager, PeerRole::kNoManager,
                Sender::kWorker},
           Case{"a manager that nobody has named", manager, PeerRole::kUnknown,
                Sender::kUnconfirmed},
           Case{"a manager", manager, PeerRole::kManager, Sender::kManager},
           Case{"the leader", manager, PeerRole::kLeader, Sender::kLeader},
       }) {
    CAPTURE(c.name);
    CHECK(sender_of(c.peer, kOwn, c.role) == c.sender);
  }
}

TEST_CASE("senders with fewer rights get less memory for their messages") {
  CHECK(memory_budget(MessageKind::kJoinRequest, 16 * 1024) <= 5 * 16 * 1024);
  CHECK(rule_of(MessageKind::kJoinRequest)->max_bytes <= 16 * 1024);
  CHECK(rule_of(MessageKind::kRegister)->max_bytes <= 32 * 1024);
  for (const Rule& rule : rules()) {
    CAPTURE(rule.name);
    CHECK(memory_budget(rule.kind, rule.max_bytes) <= 16 * rule.max_bytes + (4u << 20));
  }
}

}  // namespace es::identity
