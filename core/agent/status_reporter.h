#pragma once
// StatusReporter: decides when the states of this node's tasks are reported to the leader, and
// remembers which of them the leader has acknowledged.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "core/agent/local_task.h"
#include "core/wire/session.h"

namespace es::agent {

// How long a state before `running` may stay unreported, so that a quick start is one log entry
// (docs/internals/design/consensus.md#batches). Clients see these states later by at most this
// much.
constexpr Duration kReportDelay = milliseconds(100);
// Limit for the tasks in one report, so that it fits into a frame even with the longest texts. A
// node may know more tasks if most of them have ended.
constexpr size_t kMaxObservations = 1'000;

// Returns true if the record of the task is not on disk yet.
using IsUnsaved = std::function<bool(TaskId)>;

class StatusReporter {
 public:
  // A session has begun. Everything that was observed since the start of the daemon is reported
  // again.
  void session_opened(std::map<TaskId, LocalTask>& tasks);

  // Returns a report with its sequence and observations, if one is due or `is_forced`. Steps before
  // `running` wait for kReportDelay. States that others wait for (running, an end, or ready if only
  // ready is desired) are reported at once, together with the rest. The end of a task is not
  // reported while its record is unsaved: after a power failure, a task that was shown as complete
  // would run again.
  std::optional<wire::StatusReport> take(Instant now, std::map<TaskId, LocalTask>& tasks,
                                         const IsUnsaved& is_unsaved, bool is_forced);
  // Marks the states in the reports up to `sequence` as known to the leader.
  static void acknowledged(uint64_t sequence, std::map<TaskId, LocalTask>& tasks);

  // When take() will return a report if nothing happens before.
  Instant due() const { return due_; }
  // The number of the last report in this session.
  uint64_t sequence() const { return sequence_; }

 private:
  uint64_t sequence_ = 0;
  Instant due_ = kNever;
};

}  // namespace es::agent
