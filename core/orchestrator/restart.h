#pragma once
// RestartSupervisor: decides what happens to a slot whose task has ended, and when the next task
// can start.
//
// The next task is created immediately, with the desired state `ready`, so that its node can
// prepare the image. Its desired state changes to `running` when the delay is over and the previous
// task of the slot has stopped. Both conditions can be read from the tables, so a new leader can
// continue. Only the start of the delay is in the leader's memory.

#include <deque>
#include <map>
#include <set>

#include "core/model/restart_policy.h"
#include "core/orchestrator/round.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

// A task that does not stop delays its successor for at most this long (SwarmKit: restart.go,
// defaultOldTaskTimeout).
constexpr Duration kOldTaskTimeout = minutes(1);

// Every restart is written to the SD cards of all managers, and only failures back off. So after
// this many restarts, any task waits at least kMinRestartDelay, even if its delay is 0.
constexpr uint64_t kMaxQuickRestarts = 20;

// Ends the prefetches that are due (core/state/prefetch.h). The old task stays if the update has
// failed or was replaced; otherwise, it is shut down. Call this after the update's failures are
// counted, and before tasks are restarted.
void finish_prefetches(Round& round, const Service& service);

class RestartSupervisor {
 public:
  // Restores the restart history from the tables; a new leader calls this first. Restarts of
  // earlier terms count by the age of the tasks that they created. Tasks that were not replaced
  // stay so.
  void restore(const Round& round);

  // Call this when the task has ended, or its node is gone, down or drained. Shuts it down and, if
  // the policy allows it, creates a successor. A task that ended during its own delay (its image
  // could not be prepared) is left alone until the delay is over.
  void restart(Round& round, const Service& service, const Task& task);

  // Restarts the earlier version of each slot that is down because its release waits for a node. Call
  // this after restart(), and before the updater.
  void restart_old_versions(Round& round, ServiceId id);

  // Returns true if the policy wants the task to be replaced.
  bool should_restart(const Round& round, const Service& service, const Task& task);

  // Returns the tasks that represent the slot: those that should work, or the last one if it ended
  // and is not replaced. Empty: the slot is free (SwarmKit: restart.go, UpdatableTasksInSlot).
  std::vector<state::Ref<Task>> updatable_tasks(const Round& round, const Service& service,
                                                const Slot& slot);

  // Starts those ready tasks of the service that may start.
  void start_ready(Round& round, const Service& service, const std::vector<Slot>& slots);

  // Forgets deleted tasks of the service, or the whole service if it is gone.
  void prune(const Round& round, ServiceId id);

 private:
  struct ServiceHistory {
    // For policies with a window
    std::map<std::pair<SlotKey, Version>, std::deque<Instant>> restarts;
    std::set<TaskId> refused;  // ended and not replaced, even if the window has moved on since
    std::map<TaskId, Instant> ready_since;
  };

  void put_successor(Round& round, const Service& service, const Task& task, Task successor);
  void record(const Service& service, const Task& successor, Instant at);
  bool in_delay(Round& round, const Task& task);
  bool may_start(Round& round, const Slot& slot, const Task& task,
                 const std::vector<state::Ref<Task>>& of_removed_service);

  std::map<ServiceId, ServiceHistory> histories_;
};

}  // namespace es::orchestrator
