#pragma once
// Session: the dispatcher's state for one agent, and what has been sent to it but not yet
// acknowledged.
//
// The amount of unacknowledged data is limited. The queue of the transport has a limited size, and
// queued messages cannot be withdrawn when assignments change. Therefore, a large set of
// assignments is sent message by message, as fast as the link allows.

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/task.h"
#include "core/wire/session.h"

namespace es::dispatcher {

// Limit for the tasks in one message.
constexpr size_t kMaxTasksPerMessage = 100;
// Limit for the bytes in one message. A single task may be larger.
constexpr size_t kMaxBytesPerMessage = 128u << 10;
// Limit for the bytes under way to one agent. A single message may be larger.
constexpr size_t kWindowBytes = 256u << 10;

// After this time, plus the time that a link of kSlowestBytesPerSecond needs, everything under way
// has arrived or is lost.
constexpr Duration kAckPatience = seconds(10);
constexpr size_t kSlowestBytesPerSecond = 8'000;

struct Outgoing {
  NodeId to;
  wire::Assignments assignments;
};

struct Session {
  uint64_t number = 0;
  uint64_t sequence = 0;         // of the last message sent
  uint64_t acknowledged = 0;     // of the last message that the agent has acknowledged
  uint64_t report_sequence = 0;  // of the last report that arrived
  // Tasks that the agent knows, with the desired states that were sent
  std::map<TaskId, TaskState> sent;
  std::set<FileId> known_files;
  // Networks of the node's tasks, what the agent knows about them, and what may have changed
  std::set<NetworkId> networks;
  std::set<wire::FactId> known_facts;
  std::set<wire::FactId> changed_facts;
  bool is_ready = false;     // the agent knows of the session
  bool is_complete = false;  // all of the complete set was sent
  bool is_waiting = false;   // there is more to send than the window allows
  bool has_hole = false;     // a message may be lost
  // Time of the last acknowledgement, or of the first message after all were acknowledged
  Instant moved_at{0};
  std::deque<size_t> under_way;  // bytes of each message from acknowledged + 1 to sequence
  size_t bytes_under_way = 0;

  void acknowledge(Instant now, uint64_t up_to);
  bool is_overdue(Instant now) const;
};

// The messages of one flush, as far as the session's window allows. The first call that finds no
// room sends what is there and marks the session as waiting. Make no more calls then.
class SessionFlush {
 public:
  SessionFlush(Instant now, NodeId node, Session& session, std::vector<Outgoing>& out)
      : now_(now), node_(node), session_(session), out_(out) {}

  // All return false if there is no room.
  [[nodiscard]] bool remove(TaskId task);
  [[nodiscard]] bool put(Task task);
  [[nodiscard]] bool remove(wire::FactId fact);
  [[nodiscard]] bool put(wire::NetworkFact fact);
  [[nodiscard]] bool remove(FileId file);
  [[nodiscard]] bool put(const StoredFile& file);
  // Call this when everything was added.
  void finish();

 private:
  bool make_room(size_t bytes);
  void send(bool is_last);

  Instant now_;
  NodeId node_;
  Session& session_;
  std::vector<Outgoing>& out_;
  wire::Assignments next_;
  size_t bytes_ = 0;  // of next_
};

}  // namespace es::dispatcher
