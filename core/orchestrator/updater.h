#pragma once
// UpdateSupervisor: replaces tasks that are out of date, a few slots at a time, and checks whether
// the new tasks keep running (SwarmKit: manager/orchestrator/update/updater.go).
//
// The tables always show which tasks are out of date. The progress of an update (current slots,
// failures, end of monitoring) is only in the leader's memory. A new leader continues with the
// tasks that are still out of date, and monitors again what the previous leader replaced.

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "core/orchestrator/restart.h"
#include "core/orchestrator/round.h"
#include "core/orchestrator/slot.h"
#include "core/orchestrator/version_monitor.h"
#include "core/state/waiting.h"

namespace es::orchestrator {

// Docker's default for --update-monitor.
constexpr Duration kDefaultMonitorPeriod = seconds(5);

class UpdateSupervisor {
 public:
  // Checks the tasks that the service's update has created. Call this before restarts shut down
  // those that ended. May pause the update or turn it into a rollback, which changes the service in
  // the draft.
  void monitor_failures(Round& round, const Service& service);

  // Advances the update as far as possible now. `slots`: the slots that stay, with their updatable
  // tasks.
  void advance(Round& round, const Service& service, const std::vector<Slot>& slots);

  // Services with an update that is in progress or still monitored.
  std::vector<ServiceId> in_progress() const;

  // Forgets the service if it is gone, and successors that need no node any more.
  void prune(const Round& round, ServiceId id);

  // The replacement tasks that have no node yet; see ControlLoop::successors().
  const state::Successors& successors() const { return successors_; }

 private:
  // The state of one slot that is being updated. There are `parallelism` workers.
  struct Worker {
    TaskId updated;                      // the new task; the worker waits until it runs
    std::optional<Instant> delay_until;  // set when the slot is done
    NodeId old_node;                     // of the running task that it replaces; empty: none
    Instant serving_since = kNever;      // of the new task, while the old one stays beside it
  };
  // A new task that has not failed yet, but may still do so.
  struct Monitored {
    TaskId task;
    std::optional<Instant> running_since;  // as seen by this leader
  };
  struct Progress {
    Version spec_version;     // of the new spec
    uint64_t slot_count = 0;  // slots to update, and slots that an earlier leader has updated
    // Slots with a running task are updated first. Another slot may never find a node, and would
    // block its worker forever.
    std::deque<SlotKey> queue;
    std::deque<SlotKey> idle;
    std::map<SlotKey, Worker> active;
    std::map<SlotKey, Monitored> monitored;
    VersionMonitor monitor;
    bool is_paused = false;
    bool is_of_release = false;  // which monitors the new tasks itself
    std::optional<Instant> monitor_until;
    bool has_begun = false;                        // A slot has a task of this update.
    std::map<TaskId, Instant> serving_since = {};  // Of the new tasks, until the canary has passed.
    bool has_canary_passed = false;
  };

  static const UpdateConfig& config_of(const Service& service);
  static Progress scan_slots(const Round& round, const Service& service,
                             const std::vector<Slot>& slots);
  static void refresh_monitored(const Round& round, const Service& service, Progress& progress);
  static void mark_updating(Round& round, const Service& service);
  static bool awaits_canary(Round& round, const Service& service, Progress& progress,
                            const std::vector<Slot>& slots);
  static std::deque<SlotKey>* next_queue(Round& round, const Service& service, Progress& progress,
                                         const std::vector<Slot>& slots);
  void run_workers(Round& round, const Service& service, Progress& progress,
                   const std::vector<Slot>& slots, bool paused);
  void begin_slot(Round& round, const Service& service, Progress& progress, const Slot& slot);
  bool is_done(Round& round, const Service& service, const Slot* slot, Worker& worker,
               bool spec_works) const;
  bool finish_slot(Round& round, const Service& service, const Slot* slot, Worker& worker,
                   bool spec_works) const;
  void fail(Round& round, const Service& service, TaskId failed_task);
  void complete(Round& round, const Service& service);

  std::map<ServiceId, Progress> progress_;
  state::Successors successors_;
};

}  // namespace es::orchestrator
