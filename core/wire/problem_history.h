#pragma once
// ProblemHistory: the recent problems and events of a cluster, and which receivers have been told.
// Managers exchange it directly, because it must change without a quorum, and must cause no
// commits. Two copies can be merged in any order (core/alerting/problem_tracker.h).

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"

namespace es::wire {

// With these limits, a history stays below the 128 KiB that a manager accepts.
constexpr size_t kMaxProblemRecords = 100;
constexpr size_t kMaxProblemTextBytes = 400;  // of the cause; the name and the command have half
constexpr size_t kMaxDeliveries = 16;  // twice kMaxAlertReceivers, for those that were removed

// The kind of an event that records a command of a user.
constexpr const char* kCommandKind = "command";

enum class RecordLevel : uint8_t { kEvent = 0, kWarning = 1, kError = 2 };
constexpr auto enum_names(RecordLevel) {
  using enum RecordLevel;
  return std::array{EnumName{kEvent, "event"}, EnumName{kWarning, "warning"},
                    EnumName{kError, "error"}};
}

// It only rises.
enum class DeliveryState : uint8_t {
  kDue = 0,       // the receiver must be told
  kPosted = 1,    // it knows that the problem has begun
  kFinished = 2,  // it knows all
};

struct Delivery {
  uint64_t receiver = 0;  // AlertReceiver::id
  DeliveryState state = DeliveryState::kDue;

  static constexpr auto kFields =
      field_list(field(1, "Receiver", &Delivery::receiver), field(2, "State", &Delivery::state));
  bool operator==(const Delivery&) const = default;
};

struct ProblemRecord {
  uint64_t id = 0;  // random
  RecordLevel level = RecordLevel::kEvent;
  // These five and `node` are those of a problem of `status`.
  std::string kind;
  std::string object;
  std::string name;
  std::string cause;
  std::string command;
  std::optional<NodeId> node = {};
  WallTime began_at = {};
  std::optional<WallTime> ended_at = {};  // of an event: when it has last happened
  std::vector<Delivery> deliveries = {};  // by ascending receiver
  uint64_t repeats = 0;                   // of an event: how often it has happened again
  std::string caused_by = {};             // as in a problem of `status`; empty if it has none

  static constexpr auto kFields = field_list(
      field(1, "ID", &ProblemRecord::id), field(2, "Level", &ProblemRecord::level),
      field(3, "Kind", &ProblemRecord::kind), field(4, "Object", &ProblemRecord::object),
      field(5, "Name", &ProblemRecord::name), field(6, "Cause", &ProblemRecord::cause),
      field(7, "Command", &ProblemRecord::command), field(8, "BeganAt", &ProblemRecord::began_at),
      field(9, "EndedAt", &ProblemRecord::ended_at),
      field(10, "Deliveries", &ProblemRecord::deliveries),
      field(11, "NodeID", &ProblemRecord::node), field(12, "Repeats", &ProblemRecord::repeats),
      field(13, "CausedBy", &ProblemRecord::caused_by));
  bool operator==(const ProblemRecord&) const = default;
};

// The outcome of the last request to a receiver.
struct ReceiverStatus {
  uint64_t receiver = 0;
  uint64_t version = 0;  // rises when `error` changes
  std::string error;     // empty: it has succeeded

  static constexpr auto kFields = field_list(field(1, "Receiver", &ReceiverStatus::receiver),
                                             field(2, "Version", &ReceiverStatus::version),
                                             field(3, "Error", &ReceiverStatus::error));
  bool operator==(const ReceiverStatus&) const = default;
};

struct ProblemHistory {
  std::vector<ProblemRecord> records;     // by ascending `began_at`, then ID
  std::vector<ReceiverStatus> receivers;  // by ascending receiver

  static constexpr auto kFields = field_list(field(1, "Records", &ProblemHistory::records),
                                             field(2, "Receivers", &ProblemHistory::receivers));
};

// Anti-entropy between managers. One whose hash differs afterwards replies with its own history.
struct HistorySync {
  uint64_t hash = 0;                           // of the sender's history
  std::optional<ProblemHistory> history = {};  // if it has changed since the last message
  bool is_reply = false;                       // it gets no reply

  static constexpr auto kFields =
      field_list(field(1, "Hash", &HistorySync::hash), field(2, "History", &HistorySync::history),
                 field(3, "Reply", &HistorySync::is_reply));
};

}  // namespace es::wire
