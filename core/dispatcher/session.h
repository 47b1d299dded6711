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

// Limit for the tasks in one message, which the agent handles in one step.
constexpr size_t kMaxTasksPerMessage = 100;
// Limit for the bytes in one message. A single task may be larger. Half of kWindowBytes, so that
// one message can be sent while the previous one is acknowledged.
constexpr size_t kMaxBytesPerMessage = 128u << 10;
// Limit for the bytes in flight to one agent. A single message may be larger. Must stay far below
// the send queue of the bulk connection (docs/internals/design/networks.md#connections).
constexpr size_t kWindowBytes = 256u << 10;

// After this time, plus the time that a link of kMinLinkBytesPerSecond needs, everything in flight
// has arrived or is lost. Must exceed the interval of session checks, which carry delayed
// acknowledgements.
constexpr Duration kAckTimeout = seconds(10);
// 64 kbit/s. On a slower link, messages in flight count as lost, and the session is opened again.
constexpr size_t kMinLinkBytesPerSecond = 8'000;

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
  std::optional<wire::VolumeAssignments> volumes;  // as last sent
  std::optional<ImageRetention> images;            // as last sent
  std::optional<wire::DeviceNames> devices;        // as last sent
  // The networks of the node's tasks, the state that was sent, and the state that may have changed
  std::set<NetworkId> networks;
  std::set<wire::NetworkStateId> known_network_state;
  std::set<wire::NetworkStateId> changed_network_state;
  bool is_ready = false;     // the agent knows of the session
  bool is_complete = false;  // all of the complete set was sent
  bool is_blocked = false;   // there is more to send than the window allows
  bool has_gap = false;      // a message may be lost
  // Time of the last acknowledgement, or of the first message after all were acknowledged
  Instant last_progress_at{0};
  std::deque<size_t> in_flight;  // bytes of each message from acknowledged + 1 to sequence
  size_t bytes_in_flight = 0;

  // Ignores duplicates, and sequence numbers that were never sent.
  void acknowledge(Instant now, uint64_t up_to);
  // Returns true if the messages in flight must have arrived by now (kAckTimeout).
  bool is_overdue(Instant now) const;
};

// The messages of one flush, as far as the session's window allows. The first call that finds the
// window full sends what was added and marks the session as blocked. Make no more calls then.
class SessionFlush {
 public:
  SessionFlush(Instant now, NodeId node, Session& session, std::vector<Outgoing>& out)
      : now_(now), node_(node), session_(session), out_(out) {}

  // Each adds one item, and returns false if the window is full.
  [[nodiscard]] bool remove(TaskId task);
  [[nodiscard]] bool put(Task task);
  [[nodiscard]] bool remove(wire::NetworkStateId id);
  [[nodiscard]] bool put(wire::NetworkState item);
  [[nodiscard]] bool remove(FileId file);
  [[nodiscard]] bool put(const StoredFile& file);
  [[nodiscard]] bool put(const wire::VolumeAssignments& volumes);
  [[nodiscard]] bool put(const ImageRetention& images);
  [[nodiscard]] bool put(const wire::DeviceNames& devices);
  // Call this when everything was added.
  void finish();

 private:
  bool reserve(size_t bytes);
  void send(bool is_last);

  Instant now_;
  NodeId node_;
  Session& session_;
  std::vector<Outgoing>& out_;
  wire::Assignments next_;
  size_t bytes_ = 0;  // of next_
};

}  // namespace es::dispatcher
