#pragma once
// VersionMonitor: decides whether the new version of one service has failed. The updater and a
// release both use it, and differ only in the crashes that they tolerate. It is a part of the
// leader's memory, so a new leader counts from 0.
//
// Two other judges cannot use it, because they do not see each failure: outcome_of() has only the
// tables, and the client's Convergence polls.

#include <cstddef>
#include <map>
#include <set>

#include "core/orchestrator/slot.h"

namespace es::orchestrator {

// Keeps `since`, and returns true if `holds` has been true for the period.
bool has_lasted(Round& round, bool holds, Instant& since, Duration period);

class VersionMonitor {
 public:
  // The largest number of crashes that is counted for a slot; it bounds the memory.
  static constexpr size_t kMaxCrashes = 3;

  // Records a task that has ended by its own fault; the same task counts once. Its slot has failed
  // if it has more than `tolerated` crashes, and so kMaxCrashes tolerates all.
  void count_crash(const SlotKey& slot, TaskId task, size_t tolerated);
  // Takes all slots that fail an advisory health check now. One that has done so for
  // kUnhealthyDeployTimeout has failed.
  void observe_unhealthy(Round& round, const std::map<SlotKey, TaskId>& slots);

  // Returns true if more of the slots have failed than the configuration permits.
  bool has_failed(const UpdateConfig& config, uint64_t slot_count) const;
  uint64_t failed_count() const { return failed_slots_.size(); }
  TaskId last_failed_task() const { return last_failed_task_; }
  bool has_seen_crash() const { return !crashes_.empty(); }

 private:
  void fail_slot(const SlotKey& slot, TaskId task);

  std::map<SlotKey, std::set<TaskId>> crashes_;
  std::map<SlotKey, Instant> unhealthy_since_;
  std::set<SlotKey> failed_slots_;
  TaskId last_failed_task_;
};

}  // namespace es::orchestrator
